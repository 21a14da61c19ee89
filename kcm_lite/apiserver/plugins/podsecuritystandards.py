"""The Pod Security Standards: what the baseline and restricted levels forbid.

Each check takes a pod in wire format, and yields the details of a violation.
See: k8s.io/pod-security-admission ``policy``.
"""

from collections.abc import Callable, Collection, Iterator, Mapping
from typing import Any, NamedTuple

from kcm_lite.api.golang import quote
from kcm_lite.api.objects.paths import value_at

JSON = Mapping[str, Any]

LEVELS = ("privileged", "baseline", "restricted")

_DEFAULT_CAPABILITIES = (
    *("AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "MKNOD"),
    *("NET_BIND_SERVICE", "SETFCAP", "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT"),
)
_SAFE_VOLUMES = (
    *("configMap", "csi", "downwardAPI", "emptyDir", "ephemeral", "image"),
    *("persistentVolumeClaim", "projected", "secret"),
)
_CONFINED = ("RuntimeDefault", "Localhost")

# The minor version from which each value is allowed.
_SELINUX_TYPES = {
    "container_t": 0,
    "container_init_t": 0,
    "container_kvm_t": 0,
    "container_engine_t": 31,
}
SAFE_SYSCTLS = {
    "kernel.shm_rmid_forced": 0,
    "net.ipv4.ip_local_port_range": 0,
    "net.ipv4.ip_unprivileged_port_start": 0,
    "net.ipv4.ping_group_range": 0,
    "net.ipv4.tcp_syncookies": 0,
    "net.ipv4.ip_local_reserved_ports": 27,
    "net.ipv4.tcp_fin_timeout": 29,
    "net.ipv4.tcp_keepalive_intvl": 29,
    "net.ipv4.tcp_keepalive_probes": 29,
    "net.ipv4.tcp_keepalive_time": 29,
    "net.ipv4.tcp_rmem": 32,
    "net.ipv4.tcp_wmem": 32,
}


class Violation(NamedTuple):
    """A failed check."""

    reason: str
    detail: str


class _Pod(NamedTuple):
    """A pod, and the minor version of the standard that it is checked against."""

    annotations: Mapping[str, str]
    spec: JSON
    minor: int

    @property
    def containers(self) -> list[JSON]:
        parts = ("initContainers", "containers", "ephemeralContainers")
        return [container for part in parts for container in self.spec.get(part, ())]

    def settings(self, path: str, *, of_pod: bool = True) -> dict[str, Any]:
        """Return the values at a path in each securityContext, by container name or "" for the pod.

        Unset values are None.
        """
        owners = {"": self.spec} if of_pod else {}
        owners |= {container.get("name", ""): container for container in self.containers}
        return {name: value_at(owners[name], f"securityContext.{path}") for name in owners}

    def unset(self, path: str) -> list[str]:
        """Return the containers that neither have a setting nor inherit it from the pod."""
        found = self.settings(path)
        return [name for name, value in found.items() if name and value is found[""] is None]


def violations(
    level: str, minor: int, annotations: Mapping[str, str], spec: JSON
) -> list[Violation]:
    """Check a pod against a level of the standard, as Kubernetes 1.``minor`` defined it.

    Args:
        level: ``baseline`` or ``restricted``.
        minor: The minor version.
        annotations: The pod's annotations.
        spec: The pod's spec in wire format, without null values.
    """
    pod, restricted = _Pod(annotations, spec, minor), level == "restricted"
    linux = minor < 25 or value_at(spec, "os.name") != "windows"
    host_users = minor < 35 or spec.get("hostUsers") is not False
    # In upstream's order. A restricted check replaces the baseline check of the same field.
    checks: list[tuple[Callable[[_Pod], Iterator[Violation]], bool]] = [
        (_apparmor, True),
        (_default_capabilities, not (restricted and minor >= 22)),
        (_host_namespaces, True),
        (_host_paths, not restricted),
        (_host_ports, True),
        (_handler_hosts, minor >= 34),
        (_privileged, True),
        (_proc_mount, host_users and not (restricted and minor >= 35)),
        (_selinux, True),
        (_unconfined_seccomp, not (restricted and minor >= 19)),
        (_sysctls, True),
        (_host_process, True),
    ]
    if restricted:
        checks += [
            (_privilege_escalation, linux and minor >= 8),
            (_dropped_capabilities, linux and minor >= 22),
            (_proc_mount, minor >= 35),
            (_volume_types, True),
            (_run_as_non_root, host_users),
            (_run_as_user, host_users and minor >= 23),
            (_required_seccomp, linux and minor >= 19),
        ]
    return [violation for check, applies in checks if applies for violation in check(pod)]


def _quoted(values: Collection[str]) -> str:
    return ", ".join(f'"{value}"' for value in values)


def _plural(noun: str, items: Collection[object]) -> str:
    return noun if len(items) == 1 else f"{noun}s"


def _named(noun: str, names: Collection[str]) -> str:
    return f"{_plural(noun, names)} {_quoted(names)}"


def _use(noun: str, names: Collection[str]) -> str:
    return f"{_named(noun, names)} {'uses' if len(names) == 1 else 'use'}"


def _owners(names: Collection[str]) -> str:
    """Describe keys of `_Pod.settings`, as in ``pod and container "a"``."""
    containers = [name for name in names if name]
    parts = ["pod" if "" in names else "", _named("container", containers) if containers else ""]
    return " and ".join(filter(None, parts))


def _outside(settings: Mapping[str, Any], allowed: Collection[object]) -> dict[str, Any]:
    return {name: v for name, v in settings.items() if v is not None and v not in allowed}


def _only(
    reason: str, path: str, allowed: Collection[object], *, of_pod: bool = True
) -> Callable[[_Pod], Iterator[Violation]]:
    """Return a check that a field of each securityContext is unset or has an allowed value.

    The message about a boolean field ends in ``=true``, and any other lists the forbidden values.
    """

    def check(pod: _Pod) -> Iterator[Violation]:
        if bad := _outside(pod.settings(path, of_pod=of_pod), allowed):
            values = "=true" if False in allowed else f" to {_quoted(sorted(set(bad.values())))}"
            yield Violation(reason, f"{_owners(bad)} must not set securityContext.{path}{values}")

    return check


# ---- baseline

_privileged = _only("privileged", "privileged", [False], of_pod=False)
_proc_mount = _only("procMount", "procMount", ["Default"], of_pod=False)
_unconfined_seccomp = _only("seccompProfile", "seccompProfile.type", _CONFINED)
_host_process = _only("hostProcess", "windowsOptions.hostProcess", [False])


def _apparmor(pod: _Pod) -> Iterator[Violation]:
    bad = _outside(pod.settings("appArmorProfile.type"), _CONFINED)
    annotations = sorted(
        f"{key}={quote(value)}"
        for key, value in pod.annotations.items()
        if key.startswith("container.apparmor.security.beta.kubernetes.io/")
        and value not in ("", "runtime/default")
        and not value.startswith("localhost/")
    )
    if values := [*sorted(set(bad.values())), *annotations]:
        owners = _owners(bad), _plural("annotation", annotations) if annotations else ""
        who = " and ".join(filter(None, owners))
        detail = f"{who} must not set AppArmor profile type to {_quoted(values)}"
        yield Violation(_plural("forbidden AppArmor profile", values), detail)


def _added_capabilities(pod: _Pod, allowed: Collection[str]) -> str:
    added = pod.settings("capabilities.add", of_pod=False)
    bad = {name: extra for name in added if (extra := set(added[name] or ()) - set(allowed))}
    values = _quoted(sorted(set[str]().union(*bad.values())))
    detail = f"{_owners(bad)} must not include {values} in securityContext.capabilities.add"
    return detail if bad else ""


def _default_capabilities(pod: _Pod) -> Iterator[Violation]:
    if detail := _added_capabilities(pod, _DEFAULT_CAPABILITIES):
        yield Violation("non-default capabilities", detail)


def _host_namespaces(pod: _Pod) -> Iterator[Violation]:
    if shared := [f"{f}=true" for f in ("hostNetwork", "hostPID", "hostIPC") if pod.spec.get(f)]:
        yield Violation("host namespaces", ", ".join(shared))


def _host_paths(pod: _Pod) -> Iterator[Violation]:
    if bad := [v.get("name", "") for v in pod.spec.get("volumes", ()) if "hostPath" in v]:
        yield Violation("hostPath volumes", _named("volume", bad))


def _host_ports(pod: _Pod) -> Iterator[Violation]:
    used = [
        (container.get("name", ""), str(port["hostPort"]))
        for container in pod.containers
        for port in container.get("ports", ())
        if port.get("hostPort")
    ]
    if bad := dict(used):
        ports = sorted({port for _, port in used})
        detail = f"{_use('container', bad)} {_plural('hostPort', ports)} {', '.join(ports)}"
        yield Violation("hostPort", detail)


def _handler_hosts(pod: _Pod) -> Iterator[Violation]:
    probes = ("livenessProbe", "readinessProbe", "startupProbe")
    used = [
        (container.get("name", ""), host)
        for container in pod.containers
        for handler in (*probes, "lifecycle.postStart", "lifecycle.preStop")
        for action in ("httpGet", "tcpSocket")
        if (host := value_at(container, f"{handler}.{action}.host"))
    ]
    if bad := sorted(dict(used)):
        reason, hosts = "probe or lifecycle host", sorted({host for _, host in used})
        yield Violation(reason, f"{_use('container', bad)} {_named(reason, hosts)}")


def _selinux(pod: _Pod) -> Iterator[Violation]:
    allowed = [name for name, since in _SELINUX_TYPES.items() if pod.minor >= since]
    types = _outside(pod.settings("seLinuxOptions.type"), ["", *allowed])
    others = {f: _outside(pod.settings(f"seLinuxOptions.{f}"), [""]) for f in ("user", "role")}
    problems = [_named("type", sorted(set(types.values())))] if types else []
    problems += [f"{field} may not be set" for field, found in others.items() if found]
    if problems:
        offenders = {*types, *others["user"], *others["role"]}
        who = _owners([name for name in pod.settings("seLinuxOptions") if name in offenders])
        detail = f"{who} set forbidden securityContext.seLinuxOptions: {'; '.join(problems)}"
        yield Violation("seLinuxOptions", detail)


def _sysctls(pod: _Pod) -> Iterator[Violation]:
    allowed = [name for name, since in SAFE_SYSCTLS.items() if pod.minor >= since]
    sysctls = value_at(pod.spec, "securityContext.sysctls") or ()
    names = [sysctl.get("name", "") for sysctl in sysctls]
    if bad := [name for name in names if name not in allowed]:
        yield Violation("forbidden sysctls", ", ".join(bad))


# ---- restricted


def _privilege_escalation(pod: _Pod) -> Iterator[Violation]:
    found = pod.settings(path := "allowPrivilegeEscalation", of_pod=False)
    if bad := [name for name, value in found.items() if value is not False]:
        yield Violation(f"{path} != false", f"{_owners(bad)} must set securityContext.{path}=false")


def _dropped_capabilities(pod: _Pod) -> Iterator[Violation]:
    dropped = pod.settings("capabilities.drop", of_pod=False)
    bad = [name for name, values in dropped.items() if "ALL" not in (values or ())]
    missing = f'{_owners(bad)} must set securityContext.capabilities.drop=["ALL"]' if bad else ""
    if details := list(filter(None, (missing, _added_capabilities(pod, ["NET_BIND_SERVICE"])))):
        yield Violation("unrestricted capabilities", "; ".join(details))


def _volume_types(pod: _Pod) -> Iterator[Violation]:
    bad = {
        volume.get("name", ""): source
        for volume in pod.spec.get("volumes", ())
        for source in volume
        if source not in ("name", *_SAFE_VOLUMES)
    }
    if bad:
        types = _named("restricted volume type", sorted(set(bad.values())))
        yield Violation("restricted volume types", f"{_use('volume', bad)} {types}")


def _run_as_non_root(pod: _Pod) -> Iterator[Violation]:
    reason, field = "runAsNonRoot != true", "securityContext.runAsNonRoot"
    if bad := _outside(pod.settings("runAsNonRoot"), [True]):
        yield Violation(reason, f"{_owners(bad)} must not set {field}=false")
    elif unset := pod.unset("runAsNonRoot"):
        yield Violation(reason, f"pod or {_owners(unset)} must set {field}=true")


def _run_as_user(pod: _Pod) -> Iterator[Violation]:
    if bad := [name for name, user in pod.settings("runAsUser").items() if user == 0]:
        yield Violation("runAsUser=0", f"{_owners(bad)} must not set runAsUser=0")


def _required_seccomp(pod: _Pod) -> Iterator[Violation]:
    if unconfined := list(_unconfined_seccomp(pod)):
        yield from unconfined
    elif unset := pod.unset(path := "seccompProfile.type"):
        detail = f'must set securityContext.{path} to "RuntimeDefault" or "Localhost"'
        yield Violation("seccompProfile", f"pod or {_owners(unset)} {detail}")
