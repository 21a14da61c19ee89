"""Patch modules, regardless of whether they have already been imported or are imported later."""

import sys
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec
from types import ModuleType

type _Callback = Callable[[ModuleType], None]


@contextmanager
def when_imported(names: Collection[str], callback: _Callback) -> Iterator[None]:
    """Call ``callback`` with each of these modules that is loaded now or within the block.

    Importing them up front would cost seconds in projects that never use them.
    """
    for name in names:
        if (module := sys.modules.get(name)) is not None:
            callback(module)
    finder = _Finder(names, callback)
    sys.meta_path.insert(0, finder)
    try:
        yield
    finally:
        sys.meta_path.remove(finder)


@dataclass(eq=False)
class _Finder(MetaPathFinder):
    names: Collection[str]
    callback: _Callback

    def find_spec(
        self, name: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if name not in self.names:
            return None
        for finder in sys.meta_path[sys.meta_path.index(self) + 1 :]:
            spec = finder.find_spec(name, path, target)
            if spec is not None and spec.loader is not None:
                spec.loader = _Loader(spec.loader, self.callback)
                return spec
        return None


@dataclass(eq=False)
class _Loader(Loader):
    loader: Loader
    callback: _Callback

    def exec_module(self, module: ModuleType) -> None:
        assert module.__spec__ is not None
        module.__loader__ = module.__spec__.loader = self.loader
        self.loader.exec_module(module)
        self.callback(module)
