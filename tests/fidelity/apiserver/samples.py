"""Two revisions of an object of each built-in kind, from ``samples.yaml``."""

from pathlib import Path

import yaml

NAME = "samples"  # of the namespace and of every object
SAMPLES = yaml.safe_load(Path(__file__).with_name("samples.yaml").read_bytes())


def revision(value, index):
    """Choose one side of each ``old => new``."""
    if isinstance(value, dict):
        return {key: revision(item, index) for key, item in value.items()}
    if isinstance(value, list):
        return [revision(item, index) for item in value]
    return yaml.safe_load(value.split(" => ")[index]) if " => " in str(value) else value


def manifests(index):
    objects = revision(SAMPLES, index)
    return [obj | {"metadata": {**obj.get("metadata", {}), "name": NAME}} for obj in objects]
