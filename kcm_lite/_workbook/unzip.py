"""Read an entry of a ZIP file in bounded memory, even if it understates its size.

`zipfile` limits only the output of Deflate, so 300 bytes of bzip2 can become 300 MB in one read.
For the other methods, it therefore supplies only the compressed bytes.
"""

from __future__ import annotations

import copy
import struct
import zlib
from collections.abc import Iterator
from importlib import import_module
from typing import IO, Any
from zipfile import ZIP_BZIP2, ZIP_LZMA, ZIP_STORED, BadZipFile, ZipFile, ZipInfo

_CHUNK_BYTES = 1 << 16
_MODULES = {ZIP_BZIP2: "bz2", ZIP_LZMA: "lzma", 93: "compression.zstd"}  # Python may lack any


def chunks_of(archive: ZipFile, entry: ZipInfo) -> Iterator[bytes]:
    """Yield no more content than the entry declares, and raise `BadZipFile` if it is damaged."""
    stored: Any = copy.copy(entry)
    if entry.compress_type in _MODULES:
        stored.compress_type = ZIP_STORED
        stored.file_size = entry.compress_size
        stored.CRC = None
    remaining = entry.file_size
    checksum = 0
    try:
        with archive.open(stored) as source, _decompressed(source, entry) as content:
            while chunk := content.read(min(remaining, _CHUNK_BYTES)):
                remaining -= len(chunk)
                checksum = zlib.crc32(chunk, checksum)
                yield chunk
    except Exception as error:  # each compression method has its own errors
        raise BadZipFile(f"{entry.filename} cannot be decompressed") from error
    if checksum != entry.CRC:
        raise BadZipFile(f"{entry.filename} has the wrong checksum")


def _decompressed(source: IO[bytes], entry: ZipInfo) -> Any:
    if entry.compress_type not in _MODULES:
        return source
    module = import_module(_MODULES[entry.compress_type])
    if entry.compress_type != ZIP_LZMA:
        return module.open(source)
    # ZIP has its own header for LZMA, in which one byte holds three settings.
    packed, window = struct.unpack("<4xBL", source.read(9))
    settings = {"lc": packed % 9, "lp": packed // 9 % 5, "pb": packed // 45}
    settings |= {"id": module.FILTER_LZMA1, "dict_size": min(window, entry.file_size)}
    return module.open(source, format=module.FORMAT_RAW, filters=[settings])
