"""Serve webhooks, build their configurations, and read the warnings about skipped checks."""

import json
import ssl
import threading
from base64 import b64encode
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import NamedTuple

from kcm_lite.manager.pki import self_signed, server_tls_context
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


class Raw(NamedTuple):
    """An HTTP response that a webhook sends instead of a review."""

    status: int
    body: bytes = b""
    headers: tuple = ()


def allow(request=None, **fields):
    return {"allowed": True, **fields}


def deny(message="no", **status):
    return {"allowed": False, "status": {"message": message, **status}}


def patch(*operations):
    return allow(patchType="JSONPatch", patch=b64encode(json.dumps(operations).encode()).decode())


def add(path, value):
    return {"op": "add", "path": path, "value": value}


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request, name = review.pop("request"), self.path.partition("?")[0][1:]
        self.server.calls.append((name, request))
        answer = self.server.functions[name](request)
        if not isinstance(answer, Raw):
            body = {**review, "response": {"uid": request["uid"], **answer}}
            answer = Raw(200, json.dumps(body).encode())
        self.send_response(answer.status)
        media = "application/json" if answer.status == 200 else "text/plain"
        for header in (("Content-Type", media), *answer.headers):
            self.send_header(*header)
        self.send_header("Content-Length", len(answer.body))
        self.end_headers()
        self.wfile.write(answer.body)

    def handle(self):
        with suppress(ConnectionError, ssl.SSLError):  # a client may time out or reject the CA
            super().handle()

    def log_message(self, *args):
        pass


class WebhookServer(ThreadingHTTPServer):
    """Serves functions from a review's request to its response, and records the calls."""

    request_queue_size = 128

    def __init__(self, host):
        super().__init__(("127.0.0.1", 0), _Handler)
        chain, key = self_signed(host, ["127.0.0.1"], datetime.now(UTC), elliptic=True)
        self.ca_bundle = b64encode(chain[chain.rindex(b"-----BEGIN") :]).decode()
        self.socket = server_tls_context(chain, key).wrap_socket(
            self.socket, server_side=True, do_handshake_on_connect=False
        )
        self.functions, self.calls = {}, []

    def client_config(self, name, function):
        self.functions[name] = function
        return {"url": f"https://127.0.0.1:{self.server_port}/{name}", "caBundle": self.ca_bundle}

    def hook(self, name, function, *rules, **more):
        """Serve a function, and return its entry for a webhook configuration."""
        fields = {"clientConfig": self.client_config(name, function), **more}
        return {**webhook("", *rules, **fields)["webhooks"][0], "name": f"{name}.example.com"}

    def requests(self, name):
        return [request for called, request in self.calls if called == name]


@contextmanager
def webhook_server(host="localhost"):
    with WebhookServer(host) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


def configuration(name, phase, *hooks):
    return manifest(ADMISSION, f"{phase}WebhookConfiguration", name, webhooks=list(hooks))


def warnings_of(response):
    return [json.loads(text[6:]) for text in response.headers.get_all("Warning", ())]


FIELDS = {"v1": "size", "v2": "replicas"}


def converted_crd(group, client_config):
    """Return a CRD for Widgets whose versions have the different spec fields in `FIELDS`."""

    def version(name):
        fields = {FIELDS[name]: {"type": "integer", "minimum": 0}}
        fields |= {"color": {"type": "string", "default": "red"}} if name == "v2" else {}
        status = {"type": "object", "properties": {"ready": {"type": "integer"}}}
        parts = {"spec": {"type": "object", "properties": fields}, "status": status}
        scale = {"specReplicasPath": f".spec.{FIELDS[name]}", "statusReplicasPath": ".status.ready"}
        return {
            "name": name,
            "served": True,
            "storage": name == "v1",
            "schema": {"openAPIV3Schema": {"type": "object", "properties": parts}},
            "subresources": {"status": {}, "scale": scale},
        }

    hook = {"conversionReviewVersions": ["v1"], "clientConfig": client_config}
    spec = {
        "group": group,
        "scope": "Namespaced",
        "names": {"kind": "Widget", "plural": "widgets"},
        "versions": [version(name) for name in FIELDS],
        "conversion": {"strategy": "Webhook", "webhook": hook},
    }
    kind = "apiextensions.k8s.io/v1", "CustomResourceDefinition"
    return manifest(*kind, f"widgets.{group}", spec=spec)


def refuse(request):
    """Answer a ConversionReview with a failure."""
    return {"result": {"status": "Failure", "message": "no"}}


def convert(request):
    """Answer a ConversionReview for `converted_crd`, with fields that v1 and v2 must prune."""
    target, objects = request["desiredAPIVersion"], []
    for obj in request["objects"]:
        if "spec" in obj:
            count = obj["spec"].get(FIELDS[obj["apiVersion"][-2:]])
            obj = obj | {"spec": {FIELDS[target[-2:]]: count, "color": "red", "unknown": 1}}
        objects.append(obj | {"apiVersion": target})
    return {"result": {"status": "Success"}, "convertedObjects": objects}
