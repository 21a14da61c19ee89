"""A test with ``kcm_served`` never reaches the user's own cluster, which a decoy plays here."""

from importlib.util import find_spec

import pytest

from tests.support.programs import require

pytestmark = pytest.mark.slow


def test_a_client_that_was_configured_at_import_time(run):
    source = """
    from urllib.request import urlopen
    from kubernetes import client, config, stream

    config.load_kube_config()
    early, environment = client.ApiClient(), dict(os.environ)

    def test_before():
        assert nodes(early) == DECOY

    @pytest.mark.parametrize("attempt", [1, 2])
    def test_served(kcm_served, attempt):
        assert nodes() == nodes(config.new_client_from_config()) == SERVED
        for load in (config.load_kube_config, config.load_config):
            load()
            assert nodes() == SERVED
        assert "HELM_KUBEAPISERVER" not in os.environ
        assert "KUBERNETES_SERVICE_HOST" not in os.environ
        with blocked():
            nodes(early)
        with blocked():
            stream.stream(client.CoreV1Api(early).connect_get_namespaced_pod_exec, "a", "b")
        with blocked():
            urlopen(early.configuration.host)

    def test_after():
        assert nodes() == nodes(early) == nodes(config.new_client_from_config()) == DECOY
        assert environment.items() <= os.environ.items() and "KUBECONFIG" not in os.environ
    """
    assert run(source) == 4


def test_a_client_that_is_first_imported_during_a_test(run):
    source = """
    def test_served(request):
        request.getfixturevalue("kcm_served")
        assert "kubernetes" not in sys.modules
        from kubernetes import config
        assert nodes() == nodes(config.new_client_from_config()) == SERVED

    def test_after():
        from kubernetes import config
        config.load_config()
        assert nodes() == DECOY
    """
    assert run(source) == 1


def test_an_asyncio_client(run):
    package = "kubernetes_asyncio" if find_spec("kubernetes_asyncio") else "kubernetes.aio"
    source = f"""
    from {package} import client, config

    asyncio.run(config.load_kube_config())
    early = client.Configuration.get_default_copy()

    async def count(configuration=None):
        async with client.ApiClient(configuration) as api:
            assert "127.0.0.1" in api.configuration.host
            return len((await client.CoreV1Api(api).list_node()).items)

    def test_served(kcm_served):
        assert asyncio.run(count()) == SERVED
        asyncio.run(config.load_kube_config())
        assert asyncio.run(count()) == SERVED
        with blocked():
            asyncio.run(count(early))

    def test_after():
        assert asyncio.run(count()) == DECOY
    """
    assert run(source) == 1


def test_wider_scoped_fixtures(run):
    source = """
    from kubernetes import client, config

    setups = []

    @pytest.fixture(scope="session", autouse=True)
    def configured():
        config.load_kube_config()

    @pytest.fixture(scope="module")
    def api():
        api = client.ApiClient()
        before = nodes(api)
        yield api
        assert nodes(api) == before

    @pytest.fixture(scope="module")
    def cleanup():
        setups.append(1)
        yield
        with blocked():
            nodes(config.new_client_from_config())

    @pytest.fixture(scope="module")
    def unrelated():
        yield
        assert nodes() == DECOY

    def test_first(api, cleanup, kcm_served):
        assert nodes(api) == SERVED

    def test_plain(unrelated):
        assert nodes() == DECOY

    def test_last(api, cleanup, kcm_served):
        assert nodes(api) == SERVED and setups == [1]
    """
    assert run(source) == 2


def test_kubectl_in_fixtures(run):
    require("kubectl")
    source = """
    OWN = os.path.expanduser("~/.kube/config")

    @pytest.fixture(scope="module")
    def wide():
        assert "node-1" in kubectl().stdout
        yield
        assert "The kcm_served cluster is not running" in kubectl().stderr

    @pytest.fixture(scope="session", autouse=True)
    def own_cluster():
        os.environ["KUBECONFIG"] = OWN
        yield
        del os.environ["KUBECONFIG"]

    @pytest.fixture
    def earlier():
        assert "node-1" in kubectl().stdout
        yield
        assert "node-1" in kubectl().stdout

    @pytest.fixture
    def unsets():
        yield
        del os.environ["KUBECONFIG"]

    def test_served(wide, earlier, unsets, kcm_served):
        assert "node-1" in kubectl().stdout

    def test_after():
        assert os.environ["KUBECONFIG"] == OWN
    """
    assert run(source) == 0


def test_fixtures_that_prepare_or_replace_the_cluster(run):
    source = """
    from kcm_lite.testing.served import served

    NODE = "{apiVersion: v1, kind: Node, metadata: {name: %s}}"
    with open("nodes.yaml", "w") as file:
        file.write(NODE % "a")

    @pytest.fixture
    def manifest():
        with open("nodes.yaml", "a") as file:
            file.write("\\n---\\n" + NODE % "b")

    @pytest.mark.kcm_served("nodes.yaml")
    def test_prepared(manifest, kcm_served):
        from kubernetes import config
        assert nodes() == 2
        with served() as second:
            assert nodes(config.new_client_from_config(str(second.kubeconfig))) == SERVED

    class TestReplaced:
        @pytest.fixture
        def kcm_served(self):
            pass

        def test_it(self, kcm_served):
            assert "KUBECONFIG" not in os.environ
    """
    assert run(source) == 0


def test_the_marker_without_the_fixture_gives_no_cluster(run):
    require("kubectl")
    source = """
    from kubernetes import config

    pytestmark = pytest.mark.kcm_served(speed=10)
    config.load_kube_config()

    def assert_no_cluster():
        error = kubectl().stderr
        assert "kcm_served fixture" in error and "kcm_real_cluster marker" in error

    @pytest.fixture(scope="module")
    def wide():
        assert_no_cluster()
        yield
        assert_no_cluster()

    @pytest.fixture
    def unsets(monkeypatch):
        monkeypatch.delenv("KUBECONFIG")
        yield
        assert_no_cluster()

    @pytest.fixture
    def earlier():
        yield
        assert "node-1" in kubectl().stdout

    @pytest.fixture(scope="module")
    def needs_a_cluster():
        kubectl().check_returncode()

    def test_without_fixtures():
        assert_no_cluster()
        for use in (nodes, config.load_kube_config):
            with pytest.raises(Exception, match="kcm_real_cluster"):
                use()

    def test_with_fixtures(wide, unsets, kcm_cluster):
        assert_no_cluster()

    def test_late(earlier, request):
        assert_no_cluster()
        request.getfixturevalue("kcm_served")
        assert nodes() == SERVED

    def test_forgot(request):
        with pytest.raises(subprocess.CalledProcessError):
            request.getfixturevalue("needs_a_cluster")

    def test_remembered(needs_a_cluster, kcm_served):
        pass

    @pytest.mark.kcm_real_cluster
    def test_real():
        assert "KUBECONFIG" not in os.environ and nodes() == DECOY
    """
    assert run(source) == 1


@pytest.mark.parametrize("first", ["marked", "lambda test: test"], ids=["marked", "unmarked"])
def test_a_fixture_of_a_marked_test_can_choose_its_cluster(run, first):
    source = f"""
    import shutil

    marked, setups = pytest.mark.kcm_served, []

    class TestChosen:
        @pytest.fixture(scope="class", autouse=True)
        def chosen(self):
            setups.append(shutil.copy(os.path.expanduser("~/.kube/config"), "chosen"))
            with pytest.MonkeyPatch.context() as patch:
                patch.setenv("KUBECONFIG", "chosen")
                from kubernetes import config
                config.load_kube_config()
                yield
                assert os.environ["KUBECONFIG"] == "chosen"

        @({first})
        def test_first(self):
            assert os.environ["KUBECONFIG"] == "chosen" and nodes() == DECOY

        def test_unmarked(self):
            assert os.environ["KUBECONFIG"] == "chosen"

        @marked
        def test_cached(self):
            assert os.environ["KUBECONFIG"] == "chosen" and nodes() == DECOY and len(setups) == 1

    def test_after():
        assert "KUBECONFIG" not in os.environ and "HELM_KUBEAPISERVER" in os.environ
    """
    assert run(source) == 2


def test_the_steps_of_a_search_have_no_cluster(run):
    require("kubectl")
    source = """
    from concurrent.futures import ThreadPoolExecutor
    from threading import Event
    from kubernetes import config
    from kcm_lite.testing import assert_fault_tolerant

    config.load_kube_config()

    def step(cluster):
        assert "Use the Cluster that the step receives" in kubectl().stderr
        with pytest.raises(RuntimeError, match="assert_fault_tolerant"):
            nodes()
        raise ZeroDivisionError

    def search(*setup):
        with pytest.raises(ZeroDivisionError):
            assert_fault_tolerant("replicaset", [], setup=setup)

    def test_it():
        before = dict(os.environ)
        search(step)
        assert dict(os.environ) == before and nodes() == DECOY

    def test_a_search_outlasts_one_that_began_earlier():
        before, first_began, second_began = dict(os.environ), Event(), Event()
        with ThreadPoolExecutor(1) as pool:
            first = pool.submit(search, lambda _: (first_began.set(), second_began.wait()), step)
            first_began.wait()
            search(lambda _: (second_began.set(), first.result()), step)
        assert dict(os.environ) == before
    """
    assert run(source) == 1
