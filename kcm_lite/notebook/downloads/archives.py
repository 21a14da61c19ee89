"""Write ZIP files and wheels with only the standard library, so that a browser can do it too."""

import base64
import hashlib
import io
import time
import zipfile
from collections.abc import Mapping

WHEEL = b"Wheel-Version: 1.0\nGenerator: kcm-lite\nRoot-Is-Purelib: true\nTag: py3-none-any\n"
EARLIEST_DATE = (1980, 1, 1, 0, 0, 0)
"""A ZIP file cannot store an earlier date."""


def zipped(files: Mapping[str, bytes], *, compress: bool, dated: bool = False) -> bytes:
    """Return an archive. Only an uncompressed one without dates is the same everywhere."""
    date = EARLIEST_DATE
    if dated:
        # A ZIP file has no time zone, and a date in the future would make setuptools ignore later
        # edits. No zone is more than 12 hours behind UTC.
        date = max(date, time.gmtime(time.time() - 12 * 3600)[:6])
    with zipfile.ZipFile(buffer := io.BytesIO(), "w") as archive:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name, date)
            entry.create_system, entry.external_attr = 3, 0o100644 << 16  # a Unix file
            entry.compress_type = zipfile.ZIP_DEFLATED if compress else zipfile.ZIP_STORED
            archive.writestr(entry, content)
    return buffer.getvalue()


def wheel_files(
    name: str, version: str, files: Mapping[str, bytes], info: Mapping[str, bytes]
) -> dict[str, bytes]:
    """Return the content of a wheel.

    Args:
        name: The distribution's name, with underscores.
        version: Its version.
        files: The files to install.
        info: The files of the ``.dist-info`` folder, apart from ``WHEEL`` and ``RECORD``.
    """
    folder = f"{name}-{version}.dist-info"
    content = {**files, **{f"{folder}/{key}": data for key, data in info.items()}}
    content[f"{folder}/WHEEL"] = WHEEL
    lines = [f"{path},sha256={_digest(data)},{len(data)}\n" for path, data in content.items()]
    return content | {f"{folder}/RECORD": "".join([*lines, f"{folder}/RECORD,,\n"]).encode()}


def wheel_name(name: str, version: str) -> str:
    """Return the file name of a wheel."""
    return f"{name}-{version}-py3-none-any.whl"


def _digest(data: bytes) -> str:
    return base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip("=")
