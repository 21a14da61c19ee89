"""Released functions of the controller manager's process."""

import signal
import threading
from datetime import UTC, datetime

from kcm_lite.manager.rootca import read_root_ca
from kcm_lite.manager.signing import token_signer

from kcm_lite.manager.config import new_config
from kcm_lite.manager.files import self_signed
from kcm_lite.manager.options import new_options
from kcm_lite.sim.manager.realtime import signals


def test_signals_sets_the_event():
    with signals(stop := threading.Event()):
        signal.raise_signal(signal.SIGINT)
    assert stop.is_set()


def test_the_root_ca_and_the_signer_are_read_from_a_config(tmp_path):
    config = new_config(new_options())
    assert (read_root_ca(config), token_signer(config)) == (b"", None)
    pem = b"".join(self_signed("test", [], datetime.now(UTC), elliptic=True))
    (tmp_path / "pem").write_bytes(pem)
    accounts = config.component.sa_controller
    accounts.root_ca_file = accounts.service_account_key_file = str(tmp_path / "pem")
    assert read_root_ca(config) == pem
    assert token_signer(config)({"sub": "me"}).count(".") == 2
