"""Install a file of pinned requirements into the environment that runs this script.

A Python that is newer than the pins gets only wheels, because a build from source takes long and
then usually fails.
"""

import argparse
import platform
import subprocess
import sys

NEWEST = (3, 15)
"""The newest Python for which every requirement has a wheel."""
PIP = (sys.executable, "-m", "pip", "install", "-q", "--disable-pip-version-check")
ADVICE = """\
The requirements in {file} cannot be installed on Python {version}; see pip's error above.
Python 3.14 and 3.15 are supported. Get one from https://www.python.org/downloads/, or with
`uv python install 3.14`, and then run:
  make clean-all
  make book PYTHON=python3.14
To use only the package, which supports this version, run: pip install ."""


def main(file: str, *options: str) -> int:
    """Run pip, and return the exit status."""
    if sys.version_info[:2] <= NEWEST:
        return subprocess.call([*PIP, *options, "-r", file])
    status = subprocess.call([*PIP, *options, "--only-binary=:all:", "-r", file])
    if status:
        print(ADVICE.format(file=file, version=platform.python_version()), file=sys.stderr)
    return status


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("file", help="the file of requirements, such as requirements.txt")
    parser.add_argument("options", nargs=argparse.REMAINDER, help="options for pip")
    given = parser.parse_args()
    sys.exit(main(given.file, *given.options))
