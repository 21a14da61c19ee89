"""Export a simulated cluster, as ``kubectl get all`` does a real one."""

import json

from tests.support.library import cluster_after


def dump_of(cluster):
    kinds = ("pods", "deploy", "rs", "sts", "ds", "jobs", "cronjobs", "hpa")
    return json.loads(json.dumps([obj for kind in kinds for obj in cluster.read_all(kind)]))


def dump_after(manifests, seconds, **options):
    with cluster_after(manifests, seconds, seed=5, **options) as source:
        return dump_of(source)


def of_kind(items, kind):
    return [item for item in items if item["kind"] == kind]
