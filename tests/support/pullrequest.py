"""A local repository like the one in which GitHub runs the workflow of a pull request."""

import subprocess

from tests.support.programs import require
from tests.support.simulate import save


def git(*words):
    identity = "-c", "user.name=test", "-c", "user.email=test@example.com"
    subprocess.run([require("git"), *identity, *words], check=True, capture_output=True)


def commit(files):
    for name, raw in files.items():
        save(name, [raw])
    git("add", ".")
    git("commit", "--allow-empty", "-m", "change")


def check_out_merge(old, new, others):
    """Merge a pull request in the current directory. Each argument maps paths to manifests.

    The pull request changes ``old`` to ``new``, while the target branch gets ``others``.
    """
    git("init", "-b", "main")
    commit(old)
    git("switch", "-c", "proposal")
    commit(new)
    git("switch", "main")
    commit(others)
    git("switch", "--detach")
    git("merge", "--no-ff", "-m", "merge", "proposal")
