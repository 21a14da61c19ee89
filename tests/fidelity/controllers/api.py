"""An admin client that addresses objects by kind and name, and reuses its connections."""

import json
import ssl
import time
from base64 import b64decode
from contextlib import closing, suppress
from functools import partial
from http.client import HTTPException, HTTPSConnection
from urllib.parse import urlencode, urlsplit

import yaml

from tests.fidelity.apiserver.client import Response

DISCOVERY = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"


class ApiError(AssertionError):
    def __init__(self, method, path, response):
        super().__init__(f"{method} {path}: {response.status} {response.text[:1000]}")
        self.status = response.status


class Api:
    """A thread-safe client.

    A kind is written as ``Pod``, or with its API version as ``example.com/v1/Widget``. The
    namespace is ignored for cluster-scoped kinds.
    """

    def __init__(self, kubeconfig, namespace="default", timeout=120):
        self.kubeconfig, self.namespace, self.timeout = kubeconfig, namespace, timeout
        config = yaml.safe_load(kubeconfig.read_bytes())
        server, token = config["clusters"][0]["cluster"], config["users"][0]["user"]["token"]
        tls = ssl.create_default_context(
            cadata=b64decode(server["certificate-authority-data"]).decode()
        )
        self._connect = partial(
            HTTPSConnection, urlsplit(server["server"]).netloc, context=tls, timeout=60
        )
        self._headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        self._idle, self._resources = [], {}

    def close(self):
        while self._idle:
            self._idle.pop()[0].close()

    def request(self, method, path, body=None, headers=()):
        """Send a request, and return the response whatever its status. Headers are pairs."""
        try:
            http, last_used = self._idle.pop()
        except IndexError:
            http, last_used = self._connect(), time.monotonic()
        if time.monotonic() - last_used > 30:  # the server closes idle connections
            http.close()
        try:
            response = self._send(http, method, path, body, headers)
            result = Response(response.status, response.headers, response.read().decode())
        except BaseException:
            http.close()
            raise
        self._idle.append((http, time.monotonic()))
        return result

    def _send(self, http, method, path, body, headers):
        data = b"" if body is None else json.dumps(body).encode()
        defaults = {**self._headers, "Content-Length": len(data)}
        http.putrequest(method, path)
        for name, value in (*(h for h in defaults.items() if h[0] not in dict(headers)), *headers):
            http.putheader(name, value)
        http.endheaders(data)
        return http.getresponse()

    def call(self, method, path, body=None, headers=()):
        """Send a request and return its JSON body, or raise `ApiError`."""
        response = self.request(method, path, body, headers)
        if response.status >= 300:
            raise ApiError(method, path, response)
        return response.json()

    def path(self, kind, name="", subresource="", namespace=None):
        """Return a path. Wait until the server has the kind. ``namespace=""`` selects all."""
        if kind not in self._resources:
            self.wait(lambda: kind in self._discover(), f"the server to have the kind {kind}")
        prefix, plural, namespaced = self._resources[kind]
        namespace = self.namespace if namespace is None else namespace
        scope = f"namespaces/{namespace}" if namespaced and namespace else ""
        return "/".join(filter(None, (prefix, scope, plural, name, subresource)))

    def _discover(self):
        found = {}
        for root in ("/api", "/apis"):
            for group in self.call("GET", root, headers=[("Accept", DISCOVERY)])["items"]:
                for version in group["versions"]:
                    name = f"{group['metadata'].get('name', '')}/{version['version']}".lstrip("/")
                    for resource in version.get("resources", ()):
                        kind = resource["responseKind"]["kind"]
                        namespaced = resource["scope"] == "Namespaced"
                        entry = f"{root}/{name}", resource["resource"], namespaced
                        found[f"{name}/{kind}"] = entry
                        found.setdefault(kind, entry)
        self._resources.update(found)
        return found

    def create(self, manifest, *, user="", groups=()):
        """Create an object, optionally as another user, and return it."""
        kind = f"{manifest['apiVersion']}/{manifest['kind']}"
        path = self.path(kind, namespace=manifest["metadata"].get("namespace"))
        headers = [("Impersonate-User", user)] if user else []
        headers += [("Impersonate-Group", group) for group in groups]
        return self.call("POST", path, manifest, headers)

    def get(self, kind, name, subresource="", namespace=None):
        """Return an object, or None if it does not exist."""
        try:
            return self.call("GET", self.path(kind, name, subresource, namespace))
        except ApiError as error:
            if error.status != 404:
                raise
            return None

    def list(self, kind, labels="", fields="", namespace=None):
        """Return the objects that match the selectors, sorted by name."""
        query = urlencode({"labelSelector": labels, "fieldSelector": fields})
        return self.call("GET", f"{self.path(kind, namespace=namespace)}?{query}")["items"]

    def patch(self, kind, name, patch, subresource="", namespace=None, *, strategic=False):
        """Apply a merge patch, a strategic merge patch or, given a list, a JSON patch."""
        form = "json" if isinstance(patch, list) else "strategic-merge" if strategic else "merge"
        headers = [("Content-Type", f"application/{form}-patch+json")]
        return self.call("PATCH", self.path(kind, name, subresource, namespace), patch, headers)

    def delete(self, kind, name, namespace=None, **options):
        """Delete an object. The keywords are DeleteOptions, such as ``propagationPolicy``."""
        return self.call("DELETE", self.path(kind, name, namespace=namespace), options)

    def watch(self, kind, stop):
        """Yield objects from all namespaces as they change, until the event ``stop`` is set."""
        path = self.path(kind, namespace="")
        while not stop.is_set():
            with closing(self._connect()) as http, suppress(OSError, HTTPException):
                listed = self.call("GET", path)
                yield from listed["items"]
                query = f"watch=true&resourceVersion={listed['metadata']['resourceVersion']}"
                for line in self._send(http, "GET", f"{path}?{query}", None, ()):
                    event = json.loads(line) if line.endswith(b"\n") else {}
                    if event.get("type") in ("ADDED", "MODIFIED"):
                        yield event["object"]
            stop.wait(0.1)

    def wait(self, condition, what="a condition", timeout=0):
        """Poll a function until its result is true, and return the result."""
        return self.wait_until(condition, bool, what, timeout)

    def wait_until(self, read, condition, what="a condition", timeout=0):
        """Poll ``read`` until its result meets a condition, and return the result.

        The condition is not met if it raises LookupError, so it can index fields that are not set
        yet. ``timeout`` extends the time limit, for a controller with a long fixed period.
        """
        deadline, delay = time.monotonic() + self.timeout + timeout, 0.05
        while True:
            value = read()
            with suppress(LookupError):
                if condition(value):
                    return value
            if time.monotonic() > deadline:
                last = json.dumps(_without_managed_fields(value), default=repr)[:3000]
                raise TimeoutError(f"timed out waiting for {what}; last value: {last}")
            time.sleep(delay := min(delay * 1.5, 1))

    def wait_for(self, kind, name, condition=bool, namespace=None, timeout=0):
        """Wait until an object exists and meets a condition, and return it."""
        return self.wait_until(
            lambda: self.get(kind, name, namespace=namespace),
            lambda found: found and condition(found),
            f"{kind} {name}",
            timeout,
        )

    def wait_for_list(self, kind, condition, labels="", namespace=None, timeout=0):
        """Wait until the list of objects meets a condition, and return it."""
        return self.wait_until(
            lambda: self.list(kind, labels, namespace=namespace),
            condition,
            f"the list of {kind} objects",
            timeout,
        )

    def wait_gone(self, kind, name, namespace=None, timeout=0):
        self.wait_until(
            lambda: self.get(kind, name, namespace=namespace),
            lambda found: found is None,
            f"the deletion of {kind} {name}",
            timeout,
        )


def _without_managed_fields(value):
    if isinstance(value, dict):
        return {k: _without_managed_fields(v) for k, v in value.items() if k != "managedFields"}
    return [_without_managed_fields(v) for v in value] if isinstance(value, list) else value
