"""Play the stories on a real node. `record` runs this module inside the node's namespaces."""

import copy
import http.client
import json
import os
import ssl
import sys
import threading
import time
from base64 import b64decode
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.parse import urlparse

import yaml

from tests.fidelity.timing.stories import (
    NAME,
    STORIES,
    TIMEOUT,
    api_version_of,
    manifests_of,
    observe,
    outcome_of,
)
from tests.support.node import real_node

STAGGER = 7  # seconds between stories, because a kubelet is slower if it starts many pods together
POLL = 0.1


def record(names, folder):
    """Return the kubelet's version, and the steps and pods of the named stories."""
    with real_node(folder) as node:
        field = "jsonpath={.items[0].status.nodeInfo.kubeletVersion}"
        version = node.kubectl("get", "nodes", "-o", field)
        return version, json.loads(
            node.run(sys.executable, "-m", "tests.fidelity.timing.real", *names)
        )


def request(method, path, body=None):
    """Call the API server directly, because the startup of kubectl would distort the times."""
    config = yaml.safe_load(Path(os.environ["KUBECONFIG"]).read_text())
    cluster = config["clusters"][0]["cluster"]
    authority = b64decode(cluster["certificate-authority-data"]).decode()
    context = ssl.create_default_context(cadata=authority)
    connection = http.client.HTTPSConnection(urlparse(cluster["server"]).netloc, context=context)
    headers = {
        "Authorization": f"Bearer {config['users'][0]['user']['token']}",
        "Content-Type": "application/apply-patch+yaml" if method == "PATCH" else "application/json",
    }
    connection.request(method, path, body and json.dumps(body), headers)
    response = connection.getresponse()
    assert response.status < 300, response.read()
    return response


def watch(path, handle):
    def follow(response):
        for line in response:
            event = json.loads(line)
            assert event["type"] != "ERROR", event
            handle(event["object"], event["type"] == "DELETED")

    response = request("GET", f"{path}?watch=1&resourceVersion=0")
    threading.Thread(target=follow, args=[response], daemon=True).start()


class Player:
    """Plays one story, in the namespace of its name."""

    def __init__(self, name):
        self.name = name
        kind = STORIES[name]["kind"]
        self.collection = f"/apis/{api_version_of(kind)}/namespaces/{name}/{kind.lower()}s"
        self.path = f"{self.collection}/{NAME}"
        self.workload = None
        self.pods = {}

    def play(self):
        watch(self.collection, self.on_workload)
        watch(f"/api/v1/namespaces/{self.name}/pods", self.on_pod)
        self.started = time.monotonic()
        steps = [self.step(manifest) for manifest in manifests_of(STORIES[self.name])]
        pods = copy.deepcopy([*self.pods.values()])
        if self.workload:
            request("DELETE", f"{self.path}?propagationPolicy=Background")
        return {"steps": steps, "pods": pods}

    def on_workload(self, obj, deleted):
        self.workload = None if deleted else obj

    def on_pod(self, pod, deleted):
        record = self.pods.setdefault(pod["metadata"]["uid"], {})
        observe(record, pod, time.monotonic() - self.started, deleted=deleted)

    def step(self, manifest):
        start = time.monotonic()
        if manifest:
            applied = json.load(request("PATCH", f"{self.path}?fieldManager=test", manifest))
        else:
            request("DELETE", f"{self.path}?propagationPolicy=Foreground")
        outcome = None
        while not outcome and time.monotonic() < start + TIMEOUT:
            time.sleep(POLL)
            obj = self.workload
            if not manifest:
                outcome = None if obj else "deleted"
            elif obj and obj["metadata"]["generation"] >= applied["metadata"]["generation"]:
                outcome = outcome_of(obj)
        return [outcome or "timeout", round(time.monotonic() - start, 1)]


def main(names):
    playing = {}
    with ThreadPoolExecutor(len(names)) as pool:
        for name in names:
            request("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
            time.sleep(STAGGER)  # the namespace gets its service account in the meantime
            playing[name] = pool.submit(Player(name).play)
    print(json.dumps({name: future.result() for name, future in playing.items()}))


if __name__ == "__main__":
    main(sys.argv[1:])
