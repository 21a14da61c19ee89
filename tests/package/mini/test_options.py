"""Flags become a config. The defaults are those of kube-controller-manager."""

import pytest

from kcm_lite.mini.options import CONTROLLERS, Config, ConfigError, new_config


def test_the_defaults():
    assert {"replicaset", "job", "deployment"} <= CONTROLLERS.keys()  # a chapter can add more
    assert new_config() == Config(
        kubeconfig=None,
        controllers=tuple((build, 5) for build in CONTROLLERS.values()),
        leader_elect=True,
        qps=20,
        burst=30,
        lease={"namespace": "kube-system", "name": "kube-controller-manager"},
        log_level="info",
    )


def test_each_flag_reaches_the_config():
    flags = """--kubeconfig=file --controllers=deployment,job --concurrent-job-syncs=1
        --leader-elect=false --kube-api-qps=0.5 --kube-api-burst=10000 --log-level=debug
        --leader-elect-resource-namespace=mine --leader-elect-resource-name=lock"""
    assert new_config(*flags.split()) == Config(
        kubeconfig="file",
        controllers=((CONTROLLERS["job"], 1), (CONTROLLERS["deployment"], 5)),
        leader_elect=False,
        qps=0.5,
        burst=10_000,
        lease={"namespace": "mine", "name": "lock"},
        log_level="debug",
    )


def test_a_caller_can_replace_the_defaults_but_a_flag_wins():
    lease, defaults = {"namespace": "a", "name": "b"}, {"--kube-api-qps": 1, "--kube-api-burst": 2}
    config = new_config("--kube-api-burst=3", lease=lease, defaults=defaults)
    assert (config.lease, config.qps, config.burst) == (lease, 1, 3)


def test_a_caller_can_give_the_kubeconfig_a_default(capsys):
    defaults = {"--kubeconfig": "100%.yaml"}
    assert new_config(defaults=defaults).kubeconfig == "100%.yaml"
    assert new_config("--kubeconfig=other", defaults=defaults).kubeconfig == "other"
    with pytest.raises(SystemExit):
        new_config("--help", defaults=defaults)
    assert "(default: 100%.yaml)" in " ".join(capsys.readouterr().out.split())


def test_repeated_controllers_flags_add_up_and_replace_the_default():
    flags = "--controllers=replicaset", "--controllers=deployment"
    defaults = {"--controllers": "job"}
    expected = new_config("--controllers=replicaset,deployment")
    assert new_config(*flags, defaults=defaults) == expected
    assert new_config(defaults=defaults) == new_config("--controllers=job")


def test_all_problems_are_reported_together():
    with pytest.raises(ConfigError) as error:
        new_config("--controllers=pod", "--kube-api-burst=10001")
    assert str(error.value).splitlines() == [
        f"--controllers: got 'pod'; choose from {', '.join(CONTROLLERS)}",
        "--kube-api-burst: got 10001; use a number above 0 and at most 10000",
    ]


def test_an_unknown_log_level_is_rejected(capsys):
    with pytest.raises(SystemExit):
        new_config("--log-level=loud")
    assert "invalid choice: 'loud'" in capsys.readouterr().err


def test_the_help_explains_each_flag_with_its_default(monkeypatch, capsys):
    monkeypatch.setenv("COLUMNS", "200")
    with pytest.raises(SystemExit):
        new_config("--help")
    text = " ".join(capsys.readouterr().out.split())
    for line in (
        "--kubeconfig FILE the cluster to manage (required outside a pod)",
        f"--controllers VALUE the controllers to run (default: {','.join(CONTROLLERS)})",
        "--leader-elect [VALUE] wait for the Lease (default: true)",
        "--leader-elect-resource-name VALUE the name of the Lease; on a real cluster, the",
        "default is rejected (default: kube-controller-",
        "--leader-elect-resource-namespace VALUE its namespace (default: kube-system)",
        "--kube-api-qps VALUE requests per second for each controller (default: 20.0)",
        "--kube-api-burst VALUE requests that can be sent without a delay (default: 30)",
        "--log-level VALUE verbosity: debug, info, warning (default: info)",
        "--concurrent-job-syncs VALUE the number of workers (default: 5)",
    ):
        assert line in text


def test_a_value_of_the_wrong_type_is_reported_alone(capsys):
    with pytest.raises(SystemExit):
        new_config("--kube-api-qps=-50", "--kube-api-burst=five")
    message = capsys.readouterr().err.splitlines()[-1]
    assert "--kube-api-burst" in message and "qps" not in message


def test_a_frozen_config_does_not_protect_its_lease():
    config = new_config()
    config.lease["name"] = "Not Valid"
    assert config.lease["name"] == "Not Valid"


@pytest.mark.parametrize(("defaults", "names"), [({}, "a,b"), ({"--controllers": "b"}, "b")])
def test_the_help_has_the_default_controllers(capsys, defaults, names):
    with pytest.raises(SystemExit):
        new_config("--help", known={"a": None, "b": None}, defaults=defaults)
    assert f"the controllers to run (default: {names})" in " ".join(capsys.readouterr().out.split())


def test_the_help_does_not_warn_about_a_programs_own_lease(capsys):
    with pytest.raises(SystemExit):
        new_config("--help", lease={"namespace": "default", "name": "budgets"})
    assert "the name of the Lease (default: budgets)" in " ".join(capsys.readouterr().out.split())
