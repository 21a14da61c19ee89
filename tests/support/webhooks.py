"""Build webhook configurations, and read the warnings about skipped checks."""

from tests.support.manifests import manifest

ADMISSION = "admissionregistration.k8s.io/v1"
SKIPPED = "kcm-lite serve skipped checks"


def rule(resources, operations="*", group="", version="*", **more):
    lists = {"resources": resources.split(), "operations": operations.split()}
    return {"apiGroups": [group], "apiVersions": [version], **lists, **more}


def webhook(name, *rules, phase="Validating", **more):
    """Return a webhook whose Service does not exist, so a real server fails without calling it."""
    hook = {
        "name": "check.example.com",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "clientConfig": {"service": {"namespace": "default", "name": "absent"}},
        "rules": list(rules),
        **more,
    }
    return manifest(ADMISSION, f"{phase}WebhookConfiguration", name, webhooks=[hook])


def announced(response):
    return [text for text in response.headers.get_all("Warning", ()) if "kcm-lite" in text]
