"""What the command does at startup: the modules that it loads, and the settings that it changes."""

import os
import subprocess
import sys
from datetime import UTC, datetime

import pytest

from kcm_lite.manager.pki import self_signed

pytestmark = pytest.mark.slow

PROGRAM = """
import gc, os, sys
from {module} import main
sys.argv[1:] = ["serve", "absent.yaml"]
assert main() == 2 and gc.isenabled()
from aiohttp.connector import _SSL_CONTEXT_VERIFIED as context
print(context.cert_store_stats()["x509_ca"], os.environ["SSL_CERT_FILE"])
"""


@pytest.mark.parametrize(("module", "trusted"), [("kcm_lite.cli", 1), ("kcm_lite.__main__", 0)])
def test_a_program_that_calls_main_keeps_its_ca_bundle(tmp_path, module, trusted):
    chain, _ = self_signed("localhost", [], datetime.now(UTC), elliptic=True)
    (bundle := tmp_path / "bundle.pem").write_bytes(chain)
    output = subprocess.check_output(
        [sys.executable, "-c", PROGRAM.format(module=module)],
        env=os.environ | {"SSL_CERT_FILE": str(bundle)},
        text=True,
    )
    assert output == f"{trusted} {bundle}\n"


@pytest.mark.parametrize(
    "command", [[], ["simulate"], ["serve"], ["examples"], ["check-manager"], ["migrate-notebooks"]]
)
def test_help_does_not_load_the_simulator(command):
    program = (
        "import atexit, sys; from kcm_lite.cli import main; "
        "atexit.register(lambda: print(*sys.modules)); main()"
    )
    output = subprocess.check_output([sys.executable, "-c", program, *command, "--help"], text=True)
    loaded = output.splitlines()[-1].split()
    assert output.startswith("usage: kcm-lite") and "kcm_lite.cli.arguments" in loaded
    assert [name for name in loaded if name.startswith(("kcm_lite.sim", "kcm_lite.api"))] == []
