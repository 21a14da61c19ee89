# Generated from book/kubernetes/03_options_in_depth.ipynb by tools/tangle.py; edit it there.

"""Settings: configuration fields, each declared with its type, flag and default."""

import copy
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from functools import cache
from typing import Any, ClassVar, Generic, TypeVar, get_type_hints

from kcm_lite.manager.govalues import DURATION, Kind

# %% book/kubernetes/03_options_in_depth.ipynb#settings-imports
T = TypeVar("T")
G = TypeVar("G", bound="Group")


# %% book/kubernetes/03_options_in_depth.ipynb#dd4873db
@dataclass(eq=False)
class Setting(Generic[T]):
    """A field of a `Group`, and the flag that sets it.

    If ``flag`` is empty, the field has no flag. A hidden flag is omitted from the help.
    """

    kind: Kind[T]
    flag: str
    default: T
    help: str = ""
    section: str = field(default="", kw_only=True)
    short: str = field(default="", kw_only=True)
    hidden: bool = field(default=False, kw_only=True)

    def __set_name__(self, owner: type[Group], name: str) -> None:
        self.name = name

    def __get__(self, group: Group | None, owner: Any) -> T:
        return self if group is None else group.__dict__[self.name]  # type: ignore[return-value]

    def __set__(self, group: Group, value: T) -> None:
        group.__dict__[self.name] = value


# %% book/kubernetes/03_options_in_depth.ipynb#c4f1eabf
class Group:
    """A collection of related settings and nested groups.

    >>> class Web(Group, section="web"):
    ...     replicas = Setting(INT32, "replicas", 2, "Number of replicas")
    >>> Web().replicas
    2
    """

    section: ClassVar[str] = ""

    def __init_subclass__(cls, section: str = "") -> None:
        cls.section = section
        for setting in cls.settings():
            setting.section = setting.section or section

    def __init__(self) -> None:
        for setting in self.settings():
            self.__dict__[setting.name] = copy.copy(setting.default)
        for name, kind in self.parts().items():
            self.__dict__[name] = kind()

    @classmethod
    def settings(cls) -> list[Setting[Any]]:
        """Return the group's own settings, in declaration order."""
        return [value for value in vars(cls).values() if isinstance(value, Setting)]

    @classmethod
    @cache
    def parts(cls) -> dict[str, type[Group]]:
        """Return the nested groups, which are declared as annotated attributes."""
        found = get_type_hints(cls)
        return {name: found[name] for name in found if name != "section"}

    def walk(self) -> Iterator[tuple[Group, Setting[Any]]]:
        """Yield every setting with its group, including those of nested groups."""
        yield from ((self, setting) for setting in self.settings())
        for name in self.parts():
            yield from getattr(self, name).walk()


# %% book/kubernetes/03_options_in_depth.ipynb#9cacded3
ACRONYMS = "API CA CIDR CIDRs CPU CSR GC HPA IPAM IPv4 IPv6 NFS PV QPS RC RS SA TTL"
SPELLED = {word.lower(): word for word in ACRONYMS.split()}


def go_name(name: str) -> str:
    """Return a field's name as Go spells it: ``concurrent_rs_syncs`` is ``ConcurrentRSSyncs``."""
    return "".join(SPELLED.get(word, word.capitalize()) for word in name.split("_"))


# Upstream has JSON tags for the groups that all components share, and for one other field.
_TAGGED = {
    "ClientConnectionConfiguration",
    "DebuggingConfiguration",
    "LeaderElectionConfiguration",
    "disable_force_detach_on_timeout",
}


def _json_name(kind: type[Group], setting: Setting[Any]) -> str:
    """Return a field's key in the versioned form: its JSON tag, or else its Go name."""
    if kind.__name__ not in _TAGGED and setting.name not in _TAGGED:
        return go_name(setting.name)
    first, _, rest = setting.name.partition("_")
    return first + go_name(rest)


def _key_in(versioned: Mapping[str, Any], kind: type[Group], setting: Setting[Any]) -> str:
    """Return a field's key in ``versioned``, which may use the Go name instead of the tag."""
    name = go_name(setting.name)
    return name if name in versioned else _json_name(kind, setting)


def to_wire(setting: Setting[Any], value: Any) -> Any:
    """Return a value in its versioned form, in which durations are strings."""
    return setting.kind.format(value) if setting.kind is DURATION else copy.copy(value)


# %% book/kubernetes/03_options_in_depth.ipynb#set-defaults
def set_defaults(kind: type[Group], versioned: Mapping[str, Any]) -> dict[str, Any]:
    """Return a versioned configuration with defaults for omitted fields and worker counts of 0."""
    out = dict(versioned)
    for setting in kind.settings():
        key = _key_in(out, kind, setting)
        is_worker_count = "concurrent" in setting.flag
        if key not in out or (is_worker_count and out[key] == 0):
            out[key] = to_wire(setting, setting.default)
    for name, part in kind.parts().items():
        out[go_name(name)] = set_defaults(part, out.get(go_name(name), {}))
    return out


# %% book/kubernetes/03_options_in_depth.ipynb#15e45843
def to_internal(kind: type[G], versioned: Mapping[str, Any]) -> G:
    """Convert a fully defaulted versioned configuration to its internal form."""
    group = kind()
    for setting in kind.settings():
        value = versioned[_key_in(versioned, kind, setting)]
        value = setting.kind.parse(value) if setting.kind is DURATION else copy.copy(value)
        group.__dict__[setting.name] = value
    for name, part in kind.parts().items():
        group.__dict__[name] = to_internal(part, versioned[go_name(name)])
    return group


def to_versioned(group: Group) -> dict[str, Any]:
    """Return the versioned form, which ``/configz`` serves."""
    kind = type(group)
    out = set_defaults(kind, {})  # so that both functions spell the keys alike
    for setting in group.settings():
        out[_key_in(out, kind, setting)] = to_wire(setting, getattr(group, setting.name))
    return out | {go_name(name): to_versioned(getattr(group, name)) for name in group.parts()}
