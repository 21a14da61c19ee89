"""A kopf operator that gives each Widget a Secret and a ConfigMap. An argument plants a bug."""

import os
import secrets
import sys
from pathlib import Path

import kopf

from kcm_lite.testing.server.admin import Admin

BUG = sys.argv[1]
CORE = "/api/v1/namespaces/default"


def send(method, path, body=None, *, tolerate=None):
    try:
        return Admin(Path(os.environ["KUBECONFIG"])).request(method, f"{CORE}/{path}", body)
    except RuntimeError as error:
        if tolerate is None or tolerate not in str(error):
            raise


@kopf.on.login()
def login(**arguments):
    return kopf.login_with_kubeconfig(**arguments)


@kopf.on.create("widgets")
def create(name, **_):
    exists = None if BUG == "not-idempotent" else "already exists"
    secret = {"metadata": {"name": name}, "stringData": {"password": secrets.token_hex()}}
    send("POST", "secrets", secret, tolerate=exists)
    send("POST", "configmaps", {"metadata": {"name": name}}, tolerate=exists)


if BUG == "no-finalizer":

    @kopf.on.event("widgets")
    def on_event(type, name, **_):
        if type == "DELETED":
            clean_up(name)

else:

    @kopf.on.delete("widgets")
    def on_delete(name, **_):
        clean_up(name)


def clean_up(name):
    for resource in ("secrets", "configmaps"):
        send("DELETE", f"{resource}/{name}", tolerate="not found")


kopf.configure(quiet=True)
kopf.run(standalone=True, namespaces=["default"])
