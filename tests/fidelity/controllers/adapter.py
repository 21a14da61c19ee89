"""A metrics adapter: an aggregated API server on 127.0.0.1 with custom and external metrics."""

import json
import ssl
import threading
from contextlib import ExitStack, contextmanager
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, unquote, urlsplit

from tests.fidelity.controllers.cluster import conditions
from tests.support.manifests import manifest

KINDS = {
    "custom.metrics.k8s.io/v1beta2": ("pods/rps", "MetricValueList"),
    "external.metrics.k8s.io/v1beta1": ("jobs", "ExternalMetricValueList"),
}


@contextmanager
def api_service(cluster, api_version, service, port=443):
    """Register an aggregated API that a Service in the story's namespace serves."""
    group, version = api_version.split("/")
    name = f"{version}.{group}"
    spec = {
        "group": group,
        "version": version,
        "service": {"namespace": cluster.namespace, "name": service, "port": port},
        "insecureSkipTLSVerify": True,
        "groupPriorityMinimum": 100,
        "versionPriority": 100,
    }
    cluster.create(manifest("apiregistration.k8s.io/v1", "APIService", name, spec=spec))
    try:
        yield name
    finally:
        cluster.delete("APIService", name)


@contextmanager
def metrics_adapter(cluster, value, described):
    """Serve one value for every metric of the named objects; yield the set of metric requests."""
    requests = set()

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            url = urlsplit(self.path)
            parts = unquote(url.path).split("/")[2:]
            api_version = "/".join(parts[:2])
            if api_version not in KINDS:
                self.send_error(404)
                return
            name, kind = KINDS[api_version]
            if parts[2:]:
                requests.add(f"{'/'.join(parts)} {sorted(parse_qsl(url.query))}")
                now = f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}"
                item = {"describedObject": {"name": described}, "value": value, "timestamp": now}
                body = {"apiVersion": api_version, "kind": kind, "items": [item]}
            else:
                resource = {"name": name, "kind": kind, "namespaced": True, "verbs": ["get"]}
                body = {"apiVersion": "v1", "kind": "APIResourceList", "resources": [resource]}
                body["groupVersion"] = api_version
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps(body).encode())

        def log_message(self, *_):
            pass

    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(cluster.folder / "server.crt", cluster.folder / "server.key")
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server, ExitStack() as stack:
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever).start()
        stack.callback(server.shutdown)
        spec = {"type": "ExternalName", "externalName": "localhost"}
        cluster.create(manifest("v1", "Service", "adapter", spec=spec))
        for api_version in KINDS:
            name = stack.enter_context(
                api_service(cluster, api_version, "adapter", server.server_port)
            )
            cluster.wait_for("APIService", name, lambda s: "True" in conditions(s)["Available"])
        yield requests
