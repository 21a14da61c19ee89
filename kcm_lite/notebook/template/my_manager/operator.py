"""The operator's command. It runs none of the built-in controllers."""

import argparse
import sys
from collections import defaultdict
from functools import partial
from typing import Any

from .__main__ import main
from .client import APIError, Client, ignoring, path_of
from .informer import Informer, Informers
from .manager import run
from .names import NAMESPACE, OPERATOR
from .objects import key_of
from .options import Config, ConfigError, new_config
from .supervision import supervised
from .website import new_website_controller

OPERATOR_CONTROLLERS = {"website": new_website_controller}
OPERATOR_LEASE = {"namespace": NAMESPACE, "name": OPERATOR}
OPERATOR_DEFAULTS = {"--kube-api-qps": 2000.0, "--kube-api-burst": 2000}  # workers are the limit


def operator_config(*flags: str) -> Config:
    """Return the operator's config for some flags."""
    known = {name: supervised(build) for name, build in OPERATOR_CONTROLLERS.items()}
    defaults = {f"--concurrent-{name}-syncs": 10 for name in known} | OPERATOR_DEFAULTS
    defaults["--namespace"] = False  # it has no such flag, because its children can be anywhere
    return new_config(*flags, known=known, lease=OPERATOR_LEASE, defaults=defaults)


async def check_and_run(health: str, metrics: str, connection: Any, config: Config) -> None:
    """Check that the operator could lead, so that a broken one never becomes ready, and run it."""
    connection.session.headers["User-Agent"] = OPERATOR
    client = Client(connection)
    informers: Informers = defaultdict(Informer)
    controllers = [build(client, informers) for build, _ in config.controllers]
    try:
        for kind in informers:
            problem = f"cannot list the kind {kind}"
            await client.send("GET", f"{path_of(kind)}?limit=1")
        if config.leader_elect:
            problem = "cannot read the Lease"
            with ignoring("NotFound"):
                await client.get("Lease", key_of({"metadata": config.lease}))
    except (APIError, OSError) as error:
        raise ConfigError(f"{problem}: {error}\nApply the CRD and the RBAC rules first.") from None
    if health == metrics == "0":
        return await run(connection, config)
    from .monitoring import run_monitored, start_at_zero  # its libraries take 6 MB

    for controller in controllers:  # a standby has the series too
        start_at_zero(controller)
    await run_monitored(connection, config, health, metrics)


def run_operator() -> int:
    """Run the operator, and return its exit status."""
    parser = argparse.ArgumentParser(usage=argparse.SUPPRESS, add_help=False, allow_abbrev=False)
    for name, paths in ("health-probe", "/healthz and /readyz"), ("metrics", "/metrics"):
        meaning = f"where to serve {paths}, such as :8080 (default: 0, which is off)"
        parser.add_argument(f"--{name}-bind-address", default="0", metavar="ADDRESS", help=meaning)
    options, flags = parser.parse_known_args()
    start = partial(check_and_run, options.health_probe_bind_address, options.metrics_bind_address)
    try:
        return main(lambda *_: operator_config(*flags), start)
    finally:
        if "--help" in flags or "-h" in flags:
            sys.stdout.write(parser.format_help().removeprefix("options:\n"))


if __name__ == "__main__":
    sys.exit(run_operator())
