"""Send requests to a served cluster as its administrator."""

import json
import ssl
from base64 import b64decode
from contextlib import closing
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlsplit

from kcm_lite.api.codec.yaml import load_documents
from kcm_lite.serve.kubeconfig import kubeconfig

_TOKEN_SECONDS = 2**32
"""The longest lifetime of a token, because the cluster's clock may run fast."""


class Admin:
    """A client for the server in a kubeconfig that ``kcm-lite serve`` wrote."""

    def __init__(self, path: Path) -> None:
        config = load_documents(path.read_text("utf-8"))[0].raw
        cluster = config["clusters"][0]["cluster"]
        self._url, self._ca = cluster["server"], b64decode(cluster["certificate-authority-data"])
        self._token = config["users"][0]["user"]["token"]
        self.namespace: str = config["contexts"][0]["context"]["namespace"]

    def request(
        self, method: str, path: str, body: object = None, timeout: float | None = None
    ) -> Any:
        """Send a request, and return the decoded response.

        Raises:
            RuntimeError: The server rejected the request.
        """
        context = ssl.create_default_context(cadata=self._ca.decode())
        headers = {"Authorization": f"Bearer {self._token}", "Content-Type": "application/json"}
        address, text = urlsplit(self._url).netloc, None if body is None else json.dumps(body)
        with closing(HTTPSConnection(address, context=context, timeout=timeout)) as connection:
            connection.request(method, path, text, headers)
            response = connection.getresponse()
            result = json.load(response)
        if response.status >= 400:
            raise RuntimeError(f"{method} {path}: {result['message']}")
        return result

    def kubeconfig_in(self, namespace: str) -> str:
        """Return the text of the administrator's kubeconfig with another default namespace."""
        return kubeconfig(self._url, self._ca, self._token, namespace)

    def kubeconfig_for(self, account: str, namespace: str | None) -> str:
        """Return the text of a kubeconfig with a new token for a ServiceAccount."""
        namespace = namespace or self.namespace
        path = f"/api/v1/namespaces/{quote(namespace)}/serviceaccounts/{quote(account)}/token"
        issued = self.request("POST", path, {"spec": {"expirationSeconds": _TOKEN_SECONDS}})
        return kubeconfig(self._url, self._ca, issued["status"]["token"], namespace)
