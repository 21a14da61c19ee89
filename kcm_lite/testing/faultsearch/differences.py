"""The differences between two sets of flattened objects, without the values of Secrets."""

import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from kcm_lite.api.codec.secretvalues import redact
from kcm_lite.testing.faultsearch.generated import GENERATED

type Objects = Sequence[tuple[str, Mapping[str, str]]]
"""The label and the fields of each object."""

_MISSING, _EXTRA = "is missing", "is extra"
_MISMATCH = re.compile(r"<differs from [^<>]*>")


@dataclass(frozen=True)
class Difference:
    """One way in which a run differs from the expected state.

    Attributes:
        label: The object, or an empty string for an error.
        subject: A field's path, what has happened to the object, or the type of an error.
        values: What makes this difference a new one. It is never shown.
        text: The description, if the label and the subject are not enough.
        is_duplicate: Whether this is one object too many.
        may_vary: Whether this concerns only a timestamp or a generated value.
    """

    label: str
    subject: str
    values: object = field(default=None, repr=False)
    text: str = field(default="", compare=False)
    is_duplicate: bool = field(default=False, compare=False)
    may_vary: bool = field(default=False, compare=False)

    def __str__(self) -> str:
        return self.text or f"{self.label} {self.subject}"

    @property
    def symptom(self) -> tuple[str, str]:
        """What another run has in common with this one if it fails in the same way."""
        return self.label.partition("/")[0], self.subject


def compare(
    expected: Objects,
    actual: Objects,
    generated: Collection[tuple[str, str]],
    secrets: Collection[str],
) -> list[Difference]:
    """Return a difference for each missing or extra object, and for each changed field.

    Args:
        generated: The labels and paths of the fields that have generated parts.
    """
    ours, theirs = (
        Counter((label, tuple(sorted(fields.items()))) for label, fields in objects)
        for objects in (expected, actual)
    )
    missing, extra = ours - theirs, theirs - ours
    found: list[Difference] = []
    for label in sorted({label for label, _ in missing | extra}):
        lost = [(fields, n) for (other, fields), n in sorted(missing.items()) if other == label]
        new = [(fields, n) for (other, fields), n in sorted(extra.items()) if other == label]
        show = _Redactor(label, secrets)
        if len(lost) == len(new) == 1 and lost[0][1] == new[0][1]:
            found += _changed(show, dict(lost[0][0]), dict(new[0][0]), new[0][1], generated)
            continue
        counts = [sum(other == label for other, _ in objects) for objects in (expected, actual)]
        for subject, versions in ((_MISSING, lost), (_EXTRA, new)):
            for fields, n in versions:
                content = " ".join(f"{path}={show(path, value)}" for path, value in fields)
                difference = Difference(
                    label,
                    subject,
                    # An object that is still missing is not a new difference if it would change.
                    values=(n, fields) if lost and new else counts[1] - counts[0],
                    text=f"{_times(label, n)} {subject}: {content}".removesuffix(": "),
                    is_duplicate=versions is new and 0 < counts[0] < counts[1],
                    may_vary={value for _, value in fields} == {"<time>"},
                )
                found.append(difference)
    # Unlike the name of an object, a key in a fake, such as in db.tokens, can be a Secret's value.
    return [
        replace(each, text=redact(each.text, secrets)) if "." in each.symptom[0] else each
        for each in found
    ]


def leaks(found: Sequence[Difference]) -> list[Difference]:
    """Return the extra objects that cannot be another version of a missing one."""
    incomplete = {each.symptom[0] for each in found if each.subject == _MISSING}
    return [each for each in found if each.subject == _EXTRA and each.symptom[0] not in incomplete]


def unexplained(found: Sequence[Difference], harmless: Collection[Difference]) -> list[Difference]:
    """Drop the differences in fields and objects that also have harmless ones.

    If an object does not have to exist, it can have any content, but it must not be duplicated.
    """
    places = {(each.label, each.subject) for each in harmless}
    optional = {each.label for each in harmless if each.subject in (_MISSING, _EXTRA)}
    leaked = leaks(found)
    new = [each for each in found if (each.label, each.subject) not in places]
    return [each for each in new if each.label not in optional or each in leaked]


def _changed(
    show: _Redactor,
    old: Mapping[str, str],
    new: Mapping[str, str],
    count: int,
    generated: Collection[tuple[str, str]],
) -> Iterator[Difference]:
    for path in sorted({*old, *new}):
        values = old.get(path), new.get(path)
        if values[0] == values[1]:
            continue
        is_empty = {*values} in ({None, "{}"}, {None, "[]"})
        if is_empty and any(p.startswith((f"{path}.", f"{path}[")) for p in {*old} ^ {*new}):
            continue  # the entries that only one side has say more
        if path not in new:
            text = f"without {path}={show(path, old[path])}"
        elif path not in old:
            text = f"with {path}={show(path, new[path])}"
        else:
            text = f"{path}={show(path, new[path])}, not {show(path, old[path])}"
            if GENERATED in old[path] and GENERATED not in text and not _MISMATCH.search(text):
                text += " (the text around a generated value differs)"
        is_generated = None not in values and (show.label, path) in generated
        may_vary = is_generated or set(values) == {None, "<time>"}
        text = f"{_times(show.label, count)}: {text}"
        yield Difference(show.label, path, values, text, may_vary=may_vary)


def _times(label: str, n: int) -> str:
    return f"{n} x {label}" if n > 1 else label


class _Redactor:
    """Shows the values of one object. Hidden values get numbers, to show which ones are equal."""

    def __init__(self, label: str, secrets: Collection[str]) -> None:
        self.label, self._secrets = label, secrets
        self._numbers: dict[str, int] = {}

    def __call__(self, path: str, value: str) -> str:
        if value == GENERATED or _MISMATCH.fullmatch(value):
            return value
        in_secret = path.startswith(("data", "stringData", "metadata.annotations"))
        is_secret = in_secret and self.label.startswith("Secret/")
        if not is_secret and redact(value, self._secrets) == value:
            return value
        number = self._numbers.setdefault(value, len(self._numbers) + 1)
        return " with a part that ".join([f"<redacted value {number}>", *_MISMATCH.findall(value)])
