"""The operator's command. It runs none of the built-in controllers."""

import sys
from collections import defaultdict
from functools import partial
from typing import Any

from .__main__ import main
from .client import APIError, Client, Connection, ignoring, path_of
from .informer import Informer, Informers
from .manager import run
from .names import NAMESPACE, OPERATOR
from .objects import key_of
from .options import Config, ConfigError, new_config
from .probes import address_flag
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


async def check_startup(connection: Any, config: Config) -> None:
    """Check that the operator could lead, so that a broken one never becomes ready."""
    connection.session.headers["User-Agent"] = OPERATOR
    client = Client(connection)
    informers: Informers = defaultdict(Informer)
    for build, _ in config.controllers:
        build(client, informers)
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


async def run_with_metrics(address: str, connection: Connection, config: Config) -> None:
    """Run the manager, and serve metrics unless the address is "0"."""
    if address == "0":
        return await run(connection, config)
    from .monitoring import run_monitored  # its libraries take 6 MB

    await run_monitored(connection, config, address)


def run_operator() -> int:
    """Run the operator, and return its exit status."""
    with address_flag("metrics", "/metrics", sys.argv[1:]) as (address, flags):
        return main(operator_config, partial(run_with_metrics, address), check_startup, flags)


if __name__ == "__main__":
    sys.exit(run_operator())
