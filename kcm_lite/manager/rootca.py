"""Load the API server's root CA bundle from ``--root-ca-file`` or the manager's client config.

See: upstream ``cmd/kube-controller-manager/app/certificates.go``.
"""

from __future__ import annotations

from kcm_lite.manager.config import Config
from kcm_lite.manager.files import read, refuse
from kcm_lite.manager.privatekey import der_blocks


def read_root_ca(config: Config) -> bytes:
    """Return the root CA certificates in PEM format, or empty bytes if none are configured.

    Raises:
        InvalidOptions: The ``--root-ca-file`` file contains no certificates.
    """
    path, flag = config.component.sa_controller.root_ca_file, "root-ca-file"
    if not path:
        return config.client.authority
    found = read(path, flag)
    if not der_blocks(found, b"CERTIFICATE"):
        why = "data does not contain any valid RSA or ECDSA certificates"
        refuse(f"error parsing root-ca-file at {path}: {why}", flag)
    return found
