"""The pods that run on both kubelets. Each group has mistakes, and harmless look-alikes."""

from tests.support.manifests import manifest

NODE = "NODE"
"""Stands for the node's name."""

CONFIG_MAPS = {
    "settings": {"app.conf": "a"},
    "extra": {"extra.conf": "b"},
    "program": {"run": "#!/bin/sh\nsleep 3600\n"},
}


# Each PVC's settings, and the operating system of the nodes that can reach its volume.
CLAIMS = {
    "bound": ({}, "linux"),
    "unbound": ({}, None),
    "elsewhere": ({}, "windows"),
    "exclusive": ({"accessModes": ["ReadWriteOncePod"]}, "linux"),
    "block": ({"volumeMode": "Block"}, "linux"),
    "device": ({}, "linux"),
}


def sh(script):
    return ["sh", "-c", script]


SERVER, LOOP = sh("sleep 3600"), "while true; do sleep 5; done"


def container(name, command, **fields):
    return {"name": name, "image": "busybox:1", "command": command, **fields}


def pod(command=SERVER, policy="Always", spec=None, **fields):
    containers = [container("app", command, **fields)]
    base = {"restartPolicy": policy, "terminationGracePeriodSeconds": 1, "containers": containers}
    return {"spec": base | (spec or {})}


def once(command, **fields):
    return pod(command, "Never", **fields)


def with_init(command, policy="Always", **fields):
    return pod(policy=policy, spec={"initContainers": [container("init", command, **fields)]})


def with_helper(command, main="sleep 2", **spec):
    containers = [container("app", sh(main)), container("logs", command)]
    return once(None, spec={"containers": containers, **spec})


def probed(kind, command=None, **handler):
    handler = handler or {"exec": {"command": command}}
    return pod(**{f"{kind}Probe": handler | {"periodSeconds": 2, "timeoutSeconds": 10}})


def hooked(command=None, **handler):
    return pod(lifecycle={"postStart": handler or {"exec": {"command": command}}})


PROGRAM = {"name": "program", "defaultMode": 0o755}
VOLUMES = {
    "settings": {"configMap": {"name": "settings"}},
    "extra": {"configMap": {"name": "extra"}},
    "nested": {"configMap": {"name": "extra", "items": [{"key": "extra.conf", "path": "d/x"}]}},
    "projected": {"projected": {"sources": [{"configMap": {"name": "settings"}}]}},
    "program": {"configMap": PROGRAM},
    "spaced": {"configMap": PROGRAM | {"items": [{"key": "run", "path": "my app"}]}},
    "empty": {"emptyDir": {}},
    "absent": {"configMap": {"name": "absent"}},
}


def mounting(*mounts, **fields):
    """Each mount is a key of `VOLUMES`, a path and optionally a subPath."""
    volumes = [{"name": name, **VOLUMES[name]} for name in dict.fromkeys(m[0] for m in mounts)]
    listed = [dict(zip(("name", "mountPath", "subPath"), m, strict=False)) for m in mounts]
    return pod(spec={"volumes": volumes}, volumeMounts=listed, **fields)


def sub_path(expression, value):
    mounts = [{"name": "v", "mountPath": "/v", "subPathExpr": expression}]
    volumes = [{"name": "v", "emptyDir": {}}]
    return pod(spec={"volumes": volumes}, volumeMounts=mounts, env=[{"name": "A", "value": value}])


def pinned(requests=None, **spec):
    return pod(spec={"nodeName": NODE, **spec}, resources={"requests": requests or {}})


def claiming(name, field="volumeMounts", key="mountPath"):
    volumes = [{"name": "v", "persistentVolumeClaim": {"claimName": name}}]
    return pod(spec={"volumes": volumes}, **{field: [{"name": "v", key: "/data"}]})


def variable(**source):
    return pod(env=[{"name": "A", "valueFrom": source}])


APP, FILE = ("settings", "/etc/app"), ("extra", "/etc/app/app.conf", "extra.conf")
NAMED_PORT = {"port": "web"}
SIDECAR = container("logs", sh(LOOP), restartPolicy="Always")
INDEX = "if [ $JOB_COMPLETION_INDEX -eq 2 ]; then exit 1; fi"

PODS = {
    # ---- commands and restarts
    "runs": pod(["sleep", "3600"]),
    "crashes": pod(sh("exit 1")),
    "exits-always": pod(sh("echo done")),
    "succeeds": once(sh("echo done")),
    "fails": once(sh("exit 3")),
    "retries": pod(sh("exit 3"), "OnFailure"),
    "true": once(["true"]),
    "echo": once(["echo", "hello"]),
    "false": once(["false"]),
    "sleeps-for-minutes": once(["sleep", "5m"]),
    "sleeps-and-fails": once(sh("sleep 30 && exit 3")),
    "reads-its-index": once(sh(INDEX), env=[{"name": "JOB_COMPLETION_INDEX", "value": "2"}]),
    "unknown-program": pod(["httpd", "-f", "-p", "8080"]),
    "syntax-error": pod(sh("while true; do sleep 5")),
    # ---- a command line in one word
    "one-word-command": pod(["sleep 3600"]),
    "one-word-command-never": once(["echo hello"]),
    "shell-and-flag-in-one-word": pod(["sh -c", "sleep 3600"]),
    "one-word-path": pod(["/bin/sleep 3600"]),
    "one-word-init": with_init(["echo hello"]),
    "one-word-post-start": hooked(["echo hello"]),
    "one-word-readiness": probed("readiness", ["cat /bin/sh"]),
    "one-word-startup": probed("startup", ["cat /bin/sh"]),
    "one-word-liveness": probed("liveness", ["cat /bin/sh"]),
    "space-in-a-directory": mounting(("program", "/opt/My App"), command=["/opt/My App/run"]),
    "space-in-a-file-name": mounting(("spaced", "/opt"), command=["/opt/my app"]),
    "space-on-the-path": mounting(
        ("spaced", "/opt"), command=["my app"], env=[{"name": "PATH", "value": "/opt:/bin"}]
    ),
    # ---- a shell builtin without a shell
    "builtin-exit": once(["exit", "0"]),
    "builtin-source": pod(["source", "/env"]),
    "builtin-dot": once([".", "/env"]),
    "builtin-colon": once([":"]),
    "builtin-cd": once(["cd", "/tmp", "&&", "true"]),
    "builtin-exec": once(["exec", "true"]),
    "builtin-with-a-path": once(["/bin/exit", "0"]),
    "builtin-init": with_init(["exit", "0"]),
    "builtin-post-start": hooked(["exit", "0"]),
    "builtin-readiness": probed("readiness", ["exit", "0"]),
    "builtin-startup": probed("startup", ["exit", "0"]),
    "builtin-liveness": probed("liveness", ["exit", "1"]),
    "builtin-in-two-probes": pod(
        readinessProbe={"exec": {"command": ["exit", "0"]}, "periodSeconds": 2},
        livenessProbe={"exec": {"command": ["exit", "1"]}, "periodSeconds": 2},
    ),
    "builtin-that-is-a-program": once(["test", "1", "-eq", "1"]),
    # ---- a shell that has nothing to do
    "script-split-into-words": pod(["sh", "-c", "sleep", "3600"]),
    "tail-split-into-words": pod(["sh", "-c", "tail", "-f", "/dev/null"]),
    "script-with-arguments": pod(["sh", "-c", "sleep $0", "3600"]),
    "script-missing": pod(["sh", "-c"]),
    "script-in-args": pod(["sh", "-c"], args=["sleep 3600"]),
    "bare-shell": pod(["sh"]),
    "bare-shell-with-stdin": pod(["sh"], stdin=True, tty=True),
    "bare-shell-with-only-stdin": pod(["sh"], stdin=True),
    "bare-shell-with-only-tty": pod(["sh"], tty=True),
    "background-only": pod(sh("sleep 3600 &")),
    "background-server": pod(sh("httpd -f -p 8080 >/dev/null 2>&1 &")),
    "background-and-wait": pod(sh("sleep 3600 & wait")),
    "background-and-foreground": pod(sh("sleep 5 & httpd -f -p 8080")),
    # ---- a command that never ends
    "endless-init": with_init(sh(LOOP)),
    "endless-init-with-tail": with_init(["tail", "-f", "/dev/null"]),
    "init-with-a-break": with_init(sh("while true; do sleep 1; break; done")),
    "init-with-a-condition": with_init(sh("until [ -e /tmp/a ]; do touch /tmp/a; done")),
    "init-that-exits-from-a-loop": with_init(sh("while true; do ls / && exit 0; sleep 1; done")),
    "init-with-a-background-loop": with_init(sh(f"{LOOP} & sleep 1")),
    "init-with-a-timeout": with_init(sh("timeout 1 tail -f /dev/null; true")),
    "init-fails": with_init(sh("exit 1")),
    "init-fails-never": with_init(sh("exit 1"), "Never"),
    "sidecar-in-a-job": once(sh("sleep 2"), spec={"initContainers": [SIDECAR]}),
    "endless-helper-in-a-job": with_helper(sh(LOOP)),
    "helper-follows-a-file": with_helper(sh("touch /tmp/log; tail -f /tmp/log")),
    "helper-logs-the-date": with_helper(sh('while :; do echo "$(date)" >>/tmp/a; sleep 5; done')),
    "helper-is-stopped": with_helper(
        sh("tail -f /dev/null; true"),
        main="until killall tail; do sleep 1; done",
        shareProcessNamespace=True,
    ),
    "endless-post-start": hooked(sh("sleep 3000")),
    "post-start-loops": hooked(sh(LOOP)),
    "post-start-ends": hooked(["sleep", "3"]),
    "post-start-sleeps": hooked(sleep={"seconds": 1}),
    # ---- mounts
    "subpath-inside-a-configmap": mounting(APP, FILE),
    "subpath-inside-a-projection": mounting(("projected", "/etc/app"), FILE),
    "new-file-inside-a-configmap": mounting(APP, ("extra", "/etc/app/new.conf", "extra.conf")),
    "subpath-inside-an-emptydir": mounting(("empty", "/etc/app"), FILE),
    "subpath-inside-itself": mounting(APP, ("settings", "/etc/app/app.conf", "app.conf")),
    "directory-inside-a-configmap": mounting(APP, ("extra", "/etc/app/more")),
    "subdirectory-inside-a-configmap": mounting(APP, ("nested", "/etc/app/more", "d")),
    "missing-key-inside-a-configmap": mounting(APP, ("extra", "/etc/app/more", "absent")),
    "subpath-file": mounting(("settings", "/etc/app.conf", "app.conf")),
    "mount-at-root": mounting(("settings", "/")),
    "emptydir-at-root": mounting(("empty", "/")),
    # ---- nodeName
    "pinned-too-much-cpu": pinned({"cpu": "500"}),
    "pinned-too-much-memory": pinned({"memory": "500Ti"}),
    "pinned-wrong-selector": pinned(nodeSelector={"disk": "tape"}),
    "pinned-right-selector": pinned({"cpu": "10m"}, nodeSelector={"kubernetes.io/os": "linux"}),
    "pinned": pinned(),
    # ---- probes
    "readiness-passes": probed("readiness", ["true"]),
    "readiness-fails": probed("readiness", ["false"]),
    "startup-fails": probed("startup", ["false"]),
    "liveness-fails": probed("liveness", ["false"]),
    # ---- PersistentVolumeClaims
    "claim-is-bound": claiming("bound"),
    "claim-is-missing": claiming("missing"),
    "claim-has-no-volume": claiming("unbound"),
    "claim-is-on-another-node": claiming("elsewhere"),
    "claim-is-exclusive": claiming("exclusive"),
    "claim-is-in-use": claiming("exclusive"),
    "block-claim-as-a-mount": claiming("block"),
    "filesystem-claim-as-a-device": claiming("device", "volumeDevices", "devicePath"),
    # ---- other pods that cannot start
    "missing-key": variable(configMapKeyRef={"name": "settings", "key": "absent"}),
    "missing-volume": mounting(("absent", "/etc/app")),
    "image-without-tag": pod(image="app:"),
    "image-in-upper-case": pod(image="App:1"),
    "root-as-non-root": pod(securityContext={"runAsNonRoot": True, "runAsUser": 0}),
    "subpath-is-empty": sub_path("$(A)", ""),
    "subpath-is-undefined": sub_path("$(B)", "a"),
    "subpath-leaves-its-volume": sub_path("$(A)/x", ".."),
    "unknown-container": variable(
        resourceFieldRef={"containerName": "gone", "resource": "limits.cpu"}
    ),
    "readiness-port-name": probed("readiness", httpGet=NAMED_PORT),
    "startup-port-name": probed("startup", httpGet=NAMED_PORT),
    "liveness-port-name": probed("liveness", httpGet=NAMED_PORT),
    "post-start-port-name": hooked(httpGet=NAMED_PORT),
    "post-start-tcp": hooked(tcpSocket={"port": 80}),
    "post-start-fails": hooked(sh("exit 1")),
    "long-fqdn": pod(spec={"setHostnameAsFQDN": True, "subdomain": "s" * 50}),
    "unsafe-sysctl": pod(
        spec={"securityContext": {"sysctls": [{"name": "net.core.somaxconn", "value": "1024"}]}}
    ),
    "other-os": pod(spec={"os": {"name": "windows"}}),
    "other-os-label": pod() | {"metadata": {"labels": {"kubernetes.io/os": "windows"}}},
}


def dependencies():
    """Yield the objects that the pods refer to."""
    for name, data in CONFIG_MAPS.items():
        yield manifest("v1", "ConfigMap", name, data=data)
    for name, (settings, system) in CLAIMS.items():
        spec, size = {"accessModes": ["ReadWriteOnce"], "storageClassName": name}, {"storage": "1M"}
        spec |= settings
        yield manifest(
            "storage.k8s.io/v1", "StorageClass", name, provisioner="kubernetes.io/no-provisioner"
        )
        if system:
            label = {"key": "kubernetes.io/os", "operator": "In", "values": [system]}
            affinity = {"required": {"nodeSelectorTerms": [{"matchExpressions": [label]}]}}
            # The real node has a private /var/log.
            volume = {"capacity": size, "local": {"path": "/var/log"}, "nodeAffinity": affinity}
            yield manifest("v1", "PersistentVolume", name, spec=spec | volume)
        claim = spec | {"resources": {"requests": size}}
        yield manifest("v1", "PersistentVolumeClaim", name, spec=claim)


def manifest_of(name, node):
    """Return a pod of `PODS` for a cluster whose node has the given name."""
    spec, metadata = PODS[name]["spec"], PODS[name].get("metadata", {}) | {"name": name}
    spec = spec | {"nodeName": node} if "nodeName" in spec else spec
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}
