"""Our manager as a remote client: served cluster, manager and user in three processes."""

import asyncio
import socket
import threading
import time
from base64 import b64decode, urlsafe_b64decode
from collections.abc import Callable
from pathlib import Path
from queue import SimpleQueue
from types import SimpleNamespace
from typing import Any, cast

import pytest
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from kcm_lite.api.apps import Deployment, ReplicaSet
from kcm_lite.api.batch import Job, is_condition_true
from kcm_lite.api.codec.serial import decode, encode
from kcm_lite.api.codec.yaml import read_path
from kcm_lite.api.core import ConfigMap, Namespace, Pod
from kcm_lite.api.errors import NotFound
from kcm_lite.api.kinds.lookup import Kinds
from kcm_lite.api.meta import ObjectMeta, replace
from kcm_lite.api.services import ServiceAccount
from kcm_lite.cli import main
from kcm_lite.client.clientset import Client
from kcm_lite.client.kubeconfig import read_access
from kcm_lite.clock import RealClock
from kcm_lite.remote.manager.run import Pause
from kcm_lite.remote.transport import HttpTransport
from kcm_lite.sim.manifests.reading import read_documents
from kcm_lite.sim.report.verdicts import verdict_of
from kcm_lite.testing.served import served
from tests.support.remote import manager

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[4]


class Proxy:
    """A wire that can be cut: passes bytes between the manager and the server."""

    def __init__(self, port: int) -> None:
        self.port = port
        self.writers: list[asyncio.StreamWriter] = []

    async def pump(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            while data := await reader.read(65536):
                writer.write(data)
                await writer.drain()
        except OSError:
            pass
        finally:
            writer.close()

    async def connect(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        there = await asyncio.open_connection("127.0.0.1", self.port)
        self.writers += [writer, there[1]]
        await asyncio.gather(self.pump(reader, there[1]), self.pump(there[0], writer))

    def cut(self) -> int:
        """Break every connection; return how many there were."""
        open_now = [writer for writer in self.writers if not writer.is_closing()]
        for writer in open_now:
            writer.transport.abort()
        return len(open_now) // 2


async def until(what: str, test: Callable[[], Any]) -> None:
    """Wait until something is so."""
    async with asyncio.timeout(60):
        while not await test():
            await asyncio.sleep(0.05)


async def rollout(client: Client, proxy: Proxy) -> None:
    """Create a Deployment, roll it out with a broken connection in the middle, and run a Job."""
    documents = [*read_path(str(ROOT / "examples/deployment.yaml"))]
    documents += read_path(str(ROOT / "examples/job.yaml"))
    deployment, job = (cast(Any, obj) for obj in read_documents(documents, "default"))
    await client.create(deployment)

    async def complete() -> bool:
        return verdict_of(await client.get(Deployment, "default", "shop")) == "complete"

    async def new_pods() -> bool:
        pods = (await client.list(Pod, "default")).items
        return any(pod.spec.containers[0].image == "shop:2" for pod in pods)

    async def finished() -> bool:
        return is_condition_true(await client.get(Job, "default", "report"), "Complete")

    await until("the first rollout", complete)
    container = {"name": "shop", "image": "shop:2"}
    patch = {"spec": {"template": {"spec": {"containers": [container]}}}}
    await client.patch(Deployment, "default", "shop", patch, patch_type="strategic")
    await until("a new pod", new_pods)
    assert proxy.cut() > 3
    await until("the second rollout", complete)
    sets = (await client.list(ReplicaSet, "default")).items
    assert sorted(rs.status.ready_replicas for rs in sets) == [0, 10]
    await client.create(replace(job, spec=replace(job.spec, completions=2)))
    await until("the Job", finished)


def test_a_rollout_and_a_job_through_a_broken_connection(tmp_path: Path) -> None:
    async def run(kubeconfig: Path) -> None:
        access = read_access(kubeconfig)
        port = int(access.server.rpartition(":")[2])
        proxy = Proxy(port)
        server = await asyncio.start_server(proxy.connect, "127.0.0.1", 0)
        through = str(server.sockets[0].getsockname()[1])
        other = tmp_path / "kubeconfig"
        other.write_text(kubeconfig.read_text().replace(str(port), through))
        transport = HttpTransport(access)
        client = Client(transport, RealClock(), agent="user", qps=0)
        try:
            async with manager(other) as process:
                assert process.stdout is not None
                hello = [(await process.stdout.readline()).decode() for _ in range(2)]
                assert "for test clusters only" in hello[0]
                assert "deployment-controller" in hello[1]
                await rollout(client, proxy)
                process.terminate()
                _, rest = await process.communicate()
                assert process.returncode == 0, rest.decode()
        finally:
            proxy.cut()
            server.close()
            await transport.close()

    with served(speed=5, controllers="-*") as cluster:
        asyncio.run(run(cluster.kubeconfig))


def test_new_namespaces_get_the_certificate_of_the_kubeconfig() -> None:
    """Without it no container starts on a real cluster."""

    async def run(kubeconfig: Path) -> None:
        access = read_access(kubeconfig)
        transport = HttpTransport(access)
        client = Client(transport, RealClock(), agent="user", qps=0)

        async def there() -> bool:
            try:
                found = await client.get(ConfigMap, "team", "kube-root-ca.crt")
            except NotFound:
                return False
            return found.data == {"ca.crt": access.authority.decode()}

        try:
            async with manager(kubeconfig, "--leader-elect=false"):
                await client.create(Namespace(metadata=ObjectMeta(name="team")))
                await until("the certificate", there)
                await client.delete(ConfigMap, "team", "kube-root-ca.crt")
                await until("the certificate again", there)
                patch = {"data": {"ca.crt": "another"}}
                await client.patch(ConfigMap, "team", "kube-root-ca.crt", patch)
                await until("the right certificate", there)
        finally:
            await transport.close()

    with served(controllers="-*") as cluster:
        assert read_access(cluster.kubeconfig).authority
        asyncio.run(run(cluster.kubeconfig))


def test_secrets_get_the_tokens_of_their_accounts(tmp_path: Path) -> None:
    """As upstream's manager does it: charts and operators wait for them."""
    key = rsa.generate_private_key(65537, 2048)
    form = Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()
    (tmp_path / "sa.key").write_bytes(key.private_bytes(*form))
    resource = Kinds().find("v1", "Secret")
    assert resource is not None
    kind = resource.type
    account = ServiceAccount(metadata=ObjectMeta(name="ci", namespace="default"))
    annotations = {"kubernetes.io/service-account.name": "ci"}
    meta = {"name": "ci", "namespace": "default", "annotations": annotations}
    secret = decode({"metadata": meta, "type": "kubernetes.io/service-account-token"}, kind)

    async def run(kubeconfig: Path) -> None:
        access = read_access(kubeconfig)
        transport = HttpTransport(access)
        client = Client(transport, RealClock(), agent="user", qps=0)

        async def data() -> dict[str, bytes]:
            found = encode(await client.get(kind, "default", "ci")).get("data") or {}
            return {name: b64decode(value) for name, value in found.items()}

        async def filled() -> bool:
            return bool((await data()).get("token"))

        async def gone() -> bool:
            return not (await client.list(kind, "default")).items

        try:
            flag = f"--service-account-private-key-file={tmp_path}/sa.key"
            async with manager(kubeconfig, flag, "--leader-elect=false"):
                await client.create(account)
                await client.create(secret)
                await until("the token", filled)
                found = await data()
                assert (found["ca.crt"], found["namespace"]) == (access.authority, b"default")
                text, _, signature = found["token"].rpartition(b".")
                raw = urlsafe_b64decode(signature + b"==")
                key.public_key().verify(raw, text, padding.PKCS1v15(), hashes.SHA256())
                await client.patch(kind, "default", "ci", {"data": {"token": None}})
                await until("the token again", filled)
                assert await data() == found
                await client.delete(ServiceAccount, "default", "ci")
                await until("the end of the Secret", gone)
        finally:
            await transport.close()

    with served(controllers="-*") as cluster:
        asyncio.run(run(cluster.kubeconfig))


@pytest.mark.parametrize("flag", ["service-account-private-key-file", "root-ca-file"])
def test_a_bad_file_ends_the_start_before_the_election(
    flag: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "file").write_text("neither key nor certificate")
    words = ["controller-manager", "--secure-port=0", f"--{flag}={tmp_path}/file"]
    with served(controllers="-*") as cluster:
        words.append(f"--kubeconfig={cluster.kubeconfig}")
        for _ in range(2):  # nobody holds the lease the second time
            assert main(words) == 1
            (line,) = capsys.readouterr().err.splitlines()
            assert line.startswith(f"kcm-lite: --{flag}={tmp_path}/file: error ")


def test_no_manager_starts_beside_that_of_a_served_cluster(
    capsys: pytest.CaptureFixture[str],
) -> None:
    with served(controllers="*,-deployment") as cluster:
        assert (
            main(["controller-manager", "--secure-port=0", "--kubeconfig", str(cluster.kubeconfig)])
            == 1
        )
    refusal = capsys.readouterr().err
    assert "kcm-lite-serve holds the lease kube-system/kube-controller-manager" in refusal


def test_a_server_that_does_not_answer_is_named(capsys: pytest.CaptureFixture[str]) -> None:
    with socket.socket() as closed:  # bound, but not listening
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        assert main(["controller-manager", "--secure-port=0", f"--master={address}"]) == 1
    assert f"http://{address}: Connection refused" in capsys.readouterr().err


def test_a_loop_stands_still_while_another_thread_reads() -> None:
    turns = 0

    async def turn() -> None:
        nonlocal turns
        while True:
            turns += 1
            await asyncio.sleep(0)

    def read(pause: Pause) -> tuple[int, int]:
        with pause:
            before = turns
            time.sleep(0.02)
            return before, turns

    async def main_loop() -> None:
        task, pause = asyncio.create_task(turn()), Pause(asyncio.get_running_loop())
        for before, after in await asyncio.gather(
            *(asyncio.to_thread(read, pause) for _ in range(3))
        ):
            assert 0 < before == after
        seen = turns
        await asyncio.sleep(0.01)
        assert turns > seen
        task.cancel()

    asyncio.run(main_loop())


def test_a_second_reader_does_not_undo_the_end_of_the_first_pause(monkeypatch) -> None:
    """The loop's thread is preempted before it waits, until the second reader has arrived."""
    callbacks, resumed, wait = SimpleQueue(), [], threading.Event.wait
    pause = Pause(SimpleNamespace(call_soon_threadsafe=callbacks.put))
    loop_thread, later = threading.current_thread(), []

    def read_twice() -> None:
        for _ in range(2):
            with pause:
                pass

    def wait_late(event, timeout=None):
        if threading.current_thread() is not loop_thread or later:
            return wait(event, timeout)
        later.append(callbacks.get(timeout=60))
        resumed.append(event.is_set())

    (reader := threading.Thread(target=read_twice, daemon=True)).start()
    monkeypatch.setattr(threading.Event, "wait", wait_late)
    callbacks.get(timeout=60)()
    later[0]()
    reader.join()
    assert resumed == [True]
