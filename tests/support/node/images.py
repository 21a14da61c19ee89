"""Build container images from a statically linked BusyBox."""

import hashlib
import io
import json
import platform
import subprocess
import tarfile

IMAGES = ("busybox:1", "busybox:2")
# The default command lets the image serve as the pause container too.
PAUSE = ("sh", "-c", "trap 'exit 0' TERM; sleep 1000000 & wait")


def image_archive(busybox):
    """Return `IMAGES`, which have the same content, in the format of ``docker save``."""
    applets = subprocess.check_output([busybox, "--list"], text=True).split()
    links = {f"bin/{name}": "busybox" for name in applets if name != "busybox"}
    layer = _tar({"bin": None, "tmp": None, "bin/busybox": busybox.read_bytes(), **links})
    config = {
        "architecture": platform.machine(),  # containerd translates it to Go's name
        "os": "linux",
        "config": {"Env": ["PATH=/bin"], "Cmd": PAUSE},
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]},
    }
    manifest = [{"Config": "config.json", "Layers": ["layer.tar"], "RepoTags": IMAGES}]
    return _tar(
        {
            "manifest.json": json.dumps(manifest).encode(),
            "config.json": json.dumps(config).encode(),
            "layer.tar": layer,
        }
    )


def _tar(entries):
    """Each value is a file's bytes, a symbolic link's target, or None for a directory."""
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        for name, value in entries.items():
            entry, content = tarfile.TarInfo(name), None
            entry.mode = 0o1777 if name == "tmp" else 0o755
            if value is None:
                entry.type = tarfile.DIRTYPE
            elif isinstance(value, str):
                entry.type, entry.linkname = tarfile.SYMTYPE, value
            else:
                entry.size, content = len(value), io.BytesIO(value)
            tar.addfile(entry, content)
    return archive.getvalue()
