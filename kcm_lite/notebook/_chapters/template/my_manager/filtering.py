"""Informers that cache only the objects with certain labels."""

from .informer import Informer, Informers


class FilteredInformer(Informer):
    """An informer for which `start_informers` adds a label selector to each request."""

    def __init__(self, labels: dict[str, str]) -> None:
        super().__init__()
        self.labels = labels


def required_labels(informer: Informer | None) -> dict[str, str]:
    """Return the labels without which an object is not in the informer's cache."""
    return informer.labels if isinstance(informer, FilteredInformer) else {}


def cache_only(informers: Informers, kind: str, labels: dict[str, str]) -> None:
    """Give a kind's informer a label selector. All controllers share that informer."""
    if required_labels(informers.setdefault(kind, FilteredInformer(labels))) != labels:
        raise ValueError(f"{kind} already has an informer; call cache_only first")
