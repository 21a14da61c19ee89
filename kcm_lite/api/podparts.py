"""Types for a container's environment variables, volume mounts and probes.

The simulator does not run containers, so `Container` keeps these fields as raw data. Validation
decodes them into the types in this module. See: k8s.io/api ``core/v1``.
"""

from __future__ import annotations

from kcm_lite.api.core import Container
from kcm_lite.api.meta import QuantityText, Struct
from kcm_lite.api.scalars import DecodeError
from kcm_lite.api.serial import convert


class FieldRef(Struct, frozen=True, kw_only=True):
    """A reference to a field of the pod."""

    api_version: str = "v1"
    field_path: str = ""


class ResourceRef(Struct, frozen=True, kw_only=True):
    """A reference to a container's resource request or limit."""

    container_name: str = ""
    resource: str = ""
    divisor: QuantityText | None = None


class KeyRef(Struct, frozen=True, kw_only=True):
    """A reference to a key in a ConfigMap or Secret."""

    name: str = ""
    key: str = ""


class FileRef(Struct, frozen=True, kw_only=True):
    """A reference to a key in a file on a volume."""

    volume_name: str = ""
    path: str = ""
    key: str = ""


class EnvSource(Struct, frozen=True, kw_only=True):
    """The source of an environment variable's value. Exactly one field must be set."""

    field_ref: FieldRef | None = None
    resource_field_ref: ResourceRef | None = None
    config_map_key_ref: KeyRef | None = None
    secret_key_ref: KeyRef | None = None
    file_key_ref: FileRef | None = None


class EnvVar(Struct, frozen=True, kw_only=True):
    """An environment variable."""

    name: str = ""
    value: str = ""
    value_from: EnvSource | None = None


class EnvFrom(Struct, frozen=True, kw_only=True):
    """A ConfigMap or Secret whose keys all become environment variables."""

    prefix: str = ""
    config_map_ref: KeyRef | None = None
    secret_ref: KeyRef | None = None


class VolumeMount(Struct, frozen=True, kw_only=True):
    """A pod volume and its mount path in the container."""

    name: str = ""
    mount_path: str = ""
    read_only: bool = False
    sub_path: str = ""
    sub_path_expr: str = ""
    mount_propagation: str | None = None
    recursive_read_only: str | None = None


class VolumeDevice(Struct, frozen=True, kw_only=True):
    """A pod volume exposed as a raw block device."""

    name: str = ""
    device_path: str = ""


class ExecAction(Struct, frozen=True, kw_only=True):
    """Run a command in the container."""

    command: tuple[str, ...] = ()


class Header(Struct, frozen=True, kw_only=True):
    """An HTTP request header."""

    name: str = ""


class HTTPGetAction(Struct, frozen=True, kw_only=True):
    """Send an HTTP GET request to the container."""

    port: int | str = 0
    scheme: str = "HTTP"
    http_headers: tuple[Header, ...] = ()


class PortAction(Struct, frozen=True, kw_only=True):
    """Open a TCP connection to a port, or run a gRPC health check against it."""

    port: int | str = 0


class SleepAction(Struct, frozen=True, kw_only=True):
    """Sleep for a number of seconds."""

    seconds: int = 0


class Handler(Struct, frozen=True, kw_only=True):
    """The action of a probe or lifecycle hook. Exactly one field must be set."""

    exec: ExecAction | None = None
    http_get: HTTPGetAction | None = None
    tcp_socket: PortAction | None = None
    grpc: PortAction | None = None
    sleep: SleepAction | None = None


class Probe(Handler, frozen=True, kw_only=True):
    """A startup, readiness or liveness check that the kubelet runs against a container."""

    initial_delay_seconds: int = 0
    timeout_seconds: int = 0
    period_seconds: int = 0
    success_threshold: int = 0
    failure_threshold: int = 0
    termination_grace_period_seconds: int | None = None


class Lifecycle(Struct, frozen=True, kw_only=True):
    """Hooks that run after a container starts and before it is stopped."""

    post_start: Handler | None = None
    pre_stop: Handler | None = None


class Parts(Struct, frozen=True, kw_only=True):
    """The raw container fields that validation decodes and checks."""

    env: tuple[EnvVar, ...] = ()
    env_from: tuple[EnvFrom, ...] = ()
    volume_mounts: tuple[VolumeMount, ...] = ()
    volume_devices: tuple[VolumeDevice, ...] = ()
    lifecycle: Lifecycle | None = None
    liveness_probe: Probe | None = None
    readiness_probe: Probe | None = None
    startup_probe: Probe | None = None


_NOTHING = Parts()


def parts_of(container: Container, path: str) -> Parts:
    """Decode a container's raw fields.

    Raises:
        DecodeError: A field has a value of the wrong type.
    """
    if not container.extra:
        return _NOTHING
    try:
        return convert(container.extra, Parts)
    except DecodeError as error:
        raise error.inside(path) from None
