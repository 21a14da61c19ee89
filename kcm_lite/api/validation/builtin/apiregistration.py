"""APIServices. See: k8s.io/kube-aggregator ``pkg/apis/apiregistration/validation``."""

from kcm_lite.api.validation.builtin.formats import (
    is_dns1035_label,
    validate_format,
    validate_service_port,
)
from kcm_lite.api.validation.builtin.notation import (
    ANY,
    SUBDOMAIN,
    Checks,
    Errors,
    Raw,
    Rule,
    between,
)
from kcm_lite.api.validation.field import invalid, required


def _api_service(raw: Raw, path: str) -> Errors:
    spec, name = raw.get("spec", {}), raw.get("metadata", {}).get("name", "")
    version, group = spec.get("version", ""), spec.get("group", "")
    if name != (expected := f"{version}.{group}"):
        yield invalid("metadata.name", name, f'must be `spec.version+"."+spec.group`: "{expected}"')
    if not group and version != "v1":
        yield required("spec.group", "only v1 may have an empty group and it better be legacy kube")
    yield from validate_format(version, is_dns1035_label, "spec.version")
    if spec.get("insecureSkipTLSVerify"):
        at = "spec.insecureSkipTLSVerify"
        if "service" not in spec:
            yield invalid(at, True, "local APIServices may not have insecureSkipTLSVerify")
        elif spec.get("caBundle"):
            yield invalid(at, True, "may not be true if caBundle is present")


_SPEC: Rule = {
    "group": SUBDOMAIN,
    "groupPriorityMinimum": between(1, 20_000, "must be positive and less than 20000"),
    "service": {"namespace!": ANY, "name!": ANY, "port": validate_service_port},
    "versionPriority": between(1, 1000, "must be positive and less than 1000"),
}

KINDS = {"APIService": Checks((_api_service, {"spec": _SPEC}))}
