"""Run the pods on a real kubelet."""

import json
import time

from tests.fidelity.kubelet.outcomes import INTERVAL, SAMPLES, SETTLE, outcomes
from tests.fidelity.kubelet.pods import dependencies, manifest_of
from tests.support.node import real_node
from tests.support.node.boot import NODE_NAME


def record(names, folder):
    """Return the kubelet's version and the outcomes of the named pods."""
    with real_node(folder) as node:

        def get(resource):
            return json.loads(node.kubectl("get", resource, "-o", "json"))["items"]

        for obj in (*dependencies(), *(manifest_of(name, NODE_NAME) for name in names)):
            node.kubectl("create", "--validate=false", "-f", "-", stdin=json.dumps(obj))
            time.sleep(0.5)  # a kubelet that starts many pods together misses its timeouts
        time.sleep(SETTLE)
        samples = []
        for _ in range(SAMPLES):
            time.sleep(INTERVAL)
            samples.append(get("pods"))
        events = get("events")
        (folder / "observed.json").write_text(json.dumps({"pods": samples[-1], "events": events}))
        return get("nodes")[0]["status"]["nodeInfo"]["kubeletVersion"], outcomes(samples, events)
