# A correct operator with a StatefulSet, an immutable field, a password and a way to pause it.
schema:
  required: [spec]
  properties:
    metadata: {type: object, properties: {name: {type: string, maxLength: 52}}}
    spec:
      type: object
      required: [storage]
      properties:
        storage: {type: string, x-kubernetes-validations: [{rule: self == oldSelf}]}
        replicas: {type: integer, minimum: 1, default: 1}
        port: {type: integer, default: 5432}
        expose: {type: string, enum: [ClusterIP, NodePort]}
        paused: {type: boolean}
        args: {type: array, items: {type: string}}
example:
- apiVersion: example.com/v1
  kind: Database
  metadata: {name: orders, namespace: shop}
  spec: {storage: 1Gi, expose: NodePort, args: [--fsync]}
code: |
  import secrets

  from .client import API_VERSIONS
  from .controller import Controller
  from .desired import ensure, find_actual
  from .objects import is_terminating
  from .owners import child_metadata, owns, prune
  from .status import reporting

  API_VERSIONS.update(Database="example.com/v1", StatefulSet="apps/v1")

  def child(database, kind, **fields):
      return {"kind": kind, "metadata": child_metadata(database)} | fields

  def status_of(controller, database):
      actual = find_actual(controller, child(database, "StatefulSet")) or {"status": {}}
      return (actual["status"].get("readyReplicas") == database["spec"]["replicas"], "Pods", ""), {}

  async def sync(controller, key):
      database = controller.cache.get(key)
      if database is None or is_terminating(database) or database["spec"].get("paused"):
          return
      spec = database["spec"]
      labels = {"database": database["metadata"]["name"]}
      container = {"name": "main", "image": "postgres:17", "args": spec.get("args") or None}
      claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": spec["storage"]}}}
      workload = {
          "replicas": spec["replicas"],
          "selector": {"matchLabels": labels},
          "template": {"metadata": {"labels": labels}, "spec": {"containers": [container]}},
          "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
      }
      service = {"type": spec.get("expose"), "selector": labels, "ports": [{"port": spec["port"]}]}
      async with reporting(controller, database, status_of):
          stored = find_actual(controller, child(database, "Secret")) or {}
          data = stored.get("data", {"password": secrets.token_hex()})
          await ensure(controller, child(database, "Secret", data=data))
          await ensure(controller, child(database, "StatefulSet", spec=workload))
          if "expose" in spec:
              await ensure(controller, child(database, "Service", spec=service))
          else:
              await prune(controller, database, "Service", keep=[])

  def build(client, informers):
      controller = Controller(client, informers, "Database", sync)
      owns(controller, "Secret", "StatefulSet", "Service")
      return controller
