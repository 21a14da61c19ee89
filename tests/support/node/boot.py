"""The init process of the node's namespaces. When it exits, the kernel kills all other processes.

It prints ``ready`` when the cluster can run pods, and exits when its standard input closes.
"""

import json
import os
import shlex
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path

from tests.fidelity.controllers.managers import KUBEADM_FLAGS, write_certificates, write_kubeconfig
from tests.support.controlplane import STARTUP_TIMEOUT, control_plane, kube_scheduler
from tests.support.node.images import IMAGES, image_archive

NODE_NAME = "node"
NODE_IP = "198.18.0.1"
POD_CIDR = "10.244.0.0/24"
# The cluster IP of the Service "kubernetes". Without kube-proxy, the API server must listen there.
SERVICE_IP = "10.96.0.1"
ESSENTIAL_CONTROLLERS = "nodelifecycle,serviceaccount,root-ca-cert-publisher"
# The manager and the kubelet create this directory, by default in the host's /usr.
VOLUME_PLUGIN_DIR = "/var/lib/volume-plugins"

APISERVER_FLAGS = ("--client-ca-file=ca.crt", "--kubelet-preferred-address-types=InternalIP")
MANAGER_FLAGS = (
    *(flag for flag in KUBEADM_FLAGS if not flag.startswith(("--controllers", "--root-ca-file"))),
    f"--flex-volume-plugin-dir={VOLUME_PLUGIN_DIR}",
    "--root-ca-file=server.crt",
    "--secure-port=0",
    # On a busy machine, the manager must neither lose its Lease nor mark the node as unreachable.
    "--leader-elect-lease-duration=10m",
    "--leader-elect-renew-deadline=9m",
    "--node-monitor-grace-period=10m",
)
KUBELET_CONFIG = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1",
    "kind": "KubeletConfiguration",
    # For kubectl logs and exec. Only processes in the namespaces can reach the kubelet.
    "authentication": {"anonymous": {"enabled": True}},
    "authorization": {"mode": "AlwaysAllow"},
    # Leave the host as it is.
    "cgroupsPerQOS": False,
    "enforceNodeAllocatable": [],
    "makeIPTablesUtilChains": False,
    "oomScoreAdj": 0,
    "volumePluginDir": VOLUME_PLUGIN_DIR,
    # Do not depend on the host's swap, free memory, free disk space or name servers.
    "evictionHard": {"memory.available": "1Mi"},
    "failSwapOn": False,
    "imageGCHighThresholdPercent": 100,
    "localStorageCapacityIsolation": False,
    "resolvConf": "",
}
# The kubelet overwrites these settings if they differ, and they apply to the whole host.
KERNEL_SETTINGS = {
    "kernel/keys/root_maxbytes": 25_000_000,
    "kernel/keys/root_maxkeys": 1_000_000,
    "kernel/panic": 10,
    "kernel/panic_on_oops": 1,
    "vm/overcommit_memory": 1,
    "vm/panic_on_oom": 0,
}


def main(folder, runtime, controllers):
    if os.getpid() != 1:
        sys.exit("this module changes mounts and addresses, so start it only with real_node()")
    threading.Thread(target=exit_when_input_closes, daemon=True).start()
    os.chdir(folder)
    isolate_mounts()
    set_up_network()
    processes = [start_containerd(folder, runtime)]
    write_certificates(folder)
    with (
        control_plane(folder, *APISERVER_FLAGS, address=SERVICE_IP, port=443) as client,
        kube_scheduler(folder),
    ):
        write_kubeconfig(folder)
        # The first entry that names a controller takes precedence.
        selection = f"--controllers={ESSENTIAL_CONTROLLERS},{controllers}"
        processes += [start("kube-controller-manager", *MANAGER_FLAGS, selection), start_kubelet()]
        wait_until_pods_can_run(client, processes)
        print("ready", flush=True)
        while True:
            os.wait()  # containerd's shims are orphans, which an init process has to reap


def exit_when_input_closes():
    os.read(sys.stdin.fileno(), 1)
    os._exit(0)


def isolate_mounts():
    """Hide or protect everything on the host that the kubelet and containerd would write to."""
    for path in ("/run", "/var/lib", "/var/log"):
        run("busybox", "mount", "-t", "tmpfs", "tmpfs", path)
    for line in Path("/proc/mounts").read_text().splitlines():
        _, path, kind, *_ = line.split()
        if path == "/sys/fs/cgroup/unified":  # crun rejects a mix of cgroup v1 and v2
            run("busybox", "umount", path)
        elif kind.startswith("cgroup"):
            run("busybox", "mount", "-o", "remount,bind,ro", path)
    for name, value in KERNEL_SETTINGS.items():
        setting, copy = Path("/proc/sys", name), Path("/run", name.replace("/", "."))
        if setting.exists():
            copy.write_text(f"{value}\n")
            run("busybox", "mount", "--bind", copy, setting)
    # The kubelet needs shared mounts. unshare has already disconnected them from the host's.
    run("busybox", "mount", "--make-rshared", "/")


def set_up_network():
    socket.sethostname(NODE_NAME)
    run("busybox", "ip", "link", "set", "lo", "up")
    for address in (NODE_IP, SERVICE_IP):
        run("busybox", "ip", "address", "add", f"{address}/32", "dev", "lo")


def start_containerd(folder, runtime):
    """Start containerd, and import the images."""
    bridge = {
        "type": "bridge",
        "isDefaultGateway": True,
        "ipam": {"type": "host-local", "subnet": POD_CIDR},
    }
    network = {"cniVersion": "0.4.0", "name": "pods", "plugins": [bridge]}
    Path("cni").mkdir()
    Path("cni/pods.conflist").write_text(json.dumps(network))
    # Unlike runc, crun can run without cgroups, but containerd has no setting for that flag.
    crun, libraries = (shlex.quote(str(runtime / path)) for path in ("bin/crun", "lib"))
    Path("crun").write_text(
        f'#!/bin/sh\nLD_LIBRARY_PATH={libraries} exec {crun} --cgroup-manager=disabled "$@"\n'
    )
    Path("crun").chmod(0o755)
    Path("containerd.toml").write_text(f"""\
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.monitor.v1.cgroups"]

[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{IMAGES[0]}"
disable_apparmor = true
disable_cgroup = true
restrict_oom_score_adj = true
cni = {{ bin_dir = "{runtime}/cni", conf_dir = "{folder}/cni" }}

[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options.BinaryName = "{folder}/crun"
""")
    process = start("containerd", "--config=containerd.toml")
    ctr = ("ctr", f"--connect-timeout={STARTUP_TIMEOUT}s", "--namespace=k8s.io")
    run(*ctr, "images", "import", "-", stdin=image_archive(runtime / "bin/busybox"))
    return process


def start_kubelet():
    Path("kubelet.json").write_text(json.dumps(KUBELET_CONFIG))
    flags = ("--config=kubelet.json", "--kubeconfig=kubeconfig", f"--node-ip={NODE_IP}")
    return start("kubelet", *flags)


def wait_until_pods_can_run(client, processes):
    deadline = time.monotonic() + STARTUP_TIMEOUT
    while reason := why_pods_cannot_run(client):
        for process in processes:
            if process.poll() is not None:
                log = Path(f"{process.args[0]}.log").read_text(errors="replace")[-2000:]
                sys.exit(f"{process.args[0]} exited with status {process.returncode}:\n{log}")
        if time.monotonic() > deadline:
            sys.exit(f"after {STARTUP_TIMEOUT} seconds, {reason}")
        time.sleep(0.5)


def why_pods_cannot_run(client):
    node = f"/api/v1/nodes/{NODE_NAME}"
    account = "/api/v1/namespaces/default/serviceaccounts/default"
    root_ca = "/api/v1/namespaces/default/configmaps/kube-root-ca.crt"
    for path in (node, account, root_ca):
        if client.request("GET", path).status != 200:
            return f"{path} does not exist"
    # The API server taints a new node, and the manager removes the taint when the node is ready.
    if taints := client.request("GET", node).json()["spec"].get("taints"):
        return f"the node has the taints {taints}"
    return None


def run(*command, stdin=b""):
    """Run a command to completion. Its output must not precede ``ready`` on standard output."""
    subprocess.run(command, input=stdin, stdout=sys.stderr, check=True, timeout=STARTUP_TIMEOUT)


def start(program, *flags):
    with Path(f"{program}.log").open("wb") as log:
        return subprocess.Popen([program, *flags], stdout=log, stderr=log)


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]), sys.argv[3])
