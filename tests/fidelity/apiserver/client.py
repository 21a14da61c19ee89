"""A minimal API client, and a pair of clients whose responses are compared."""

import copy
import json
import ssl
import time
from base64 import b64decode
from contextlib import closing
from http.client import HTTPMessage, HTTPSConnection
from typing import NamedTuple
from urllib.parse import urlsplit

import yaml

from tests.support.serve import collection_of

GENERATED = {"creationTimestamp", "deletionTimestamp", "managedFields", "resourceVersion", "uid"}


class Response(NamedTuple):
    status: int
    headers: HTTPMessage
    text: str

    def json(self):
        return json.loads(self.text)


class Client:
    """Sends requests exactly as given to the server of a kubeconfig that holds a token."""

    def __init__(self, kubeconfig):
        self.kubeconfig = kubeconfig
        config = yaml.safe_load(kubeconfig.read_bytes())
        cluster = config["clusters"][0]["cluster"]
        authority = b64decode(cluster["certificate-authority-data"]).decode()
        self._context = ssl.create_default_context(cadata=authority)
        self._address = urlsplit(cluster["server"]).netloc
        self._token = config["users"][0]["user"]["token"]
        self._headers = {}

    def request(self, method, path, body=None, headers=None):
        """Send a request. A body that is not bytes is sent as JSON."""
        if not isinstance(body, bytes | None):
            body = json.dumps(body).encode()
        defaults = {"Authorization": f"Bearer {self._token}", "Content-Type": "application/json"}
        with closing(HTTPSConnection(self._address, context=self._context, timeout=60)) as http:
            http.request(method, path, body, defaults | self._headers | (headers or {}))
            response = http.getresponse()
            return Response(response.status, response.headers, response.read().decode())

    def using(self, token=None, **headers):
        """Return a client with another token, or with more headers such as ``Impersonate_User``."""
        other = copy.copy(self)
        other._token = token or self._token
        other._headers = {name.replace("_", "-"): value for name, value in headers.items()}
        return other

    def create(self, manifest, namespace="default"):
        """Create an object and return its path. For a CRD, wait until its kind is served."""
        collection = collection_of(manifest, namespace)
        response = self.request("POST", collection, manifest)
        assert response.status == 201, response.text
        path = f"{collection}/{manifest['metadata']['name']}"
        if manifest["kind"] == "CustomResourceDefinition":
            self.wait_for(path, lambda response: "InitialNamesAccepted" in response.text)
            spec = manifest["spec"]
            version = f"{spec['group']}/{spec['versions'][0]['name']}"
            self.wait_for(f"/apis/{version}/{spec['names']['plural']}", lambda r: r.status == 200)
        return path

    def wait_for(self, path, condition):
        """Poll a path until its response meets a condition."""
        deadline = time.monotonic() + 120
        while not condition(response := self.request("GET", path)):
            assert time.monotonic() < deadline, response.text[:2000]
            time.sleep(0.05)
        return response

    def watch(self, path, at_least):
        """Return the response to a watch with ``timeoutSeconds`` that has some number of events.

        On a busy machine, a watch can time out before it has sent the events that already exist.
        """
        return self.wait_for(path, lambda r: r.status == 200 and r.text.count("\n") >= at_least)


def comparable(response):
    """Return the status code, media type and body, without the values that a server generates."""

    def stable(fields):
        return {key: value for key, value in fields.items() if key not in GENERATED}

    body = json.loads(response.text, object_hook=stable)
    return response.status, response.headers["Content-Type"], body


class Pair(NamedTuple):
    ours: Client
    real: Client

    def compare(self, method, path, body=None, headers=None, *, view=comparable):
        """Send a request to both servers, assert that ``view`` of the responses is equal."""
        ours, real = (client.request(method, path, body, headers) for client in self)
        assert view(ours) == view(real), f"{method} {path}\nours: {ours.text}\nreal: {real.text}"
        return ours
