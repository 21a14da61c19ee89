# A correct operator whose spec names its child. The CRD requires nothing.
schema:
  properties:
    spec:
      type: object
      properties:
        deploymentName: {type: string}
        replicas: {type: integer, minimum: 1, maximum: 10}
example:
- {apiVersion: example.com/v1, kind: App, metadata: {name: shop}, spec: {deploymentName: web, replicas: 1}}
code: |
  from .client import API_VERSIONS
  from .controller import Controller, update_status
  from .desired import ensure, find_actual
  from .objects import is_terminating
  from .owners import child_metadata, owns, prune

  API_VERSIONS["App"] = "example.com/v1"

  async def sync(controller, key):
      app = controller.cache.get(key)
      if app is None or is_terminating(app) or not app.get("spec", {}).get("deploymentName"):
          return
      labels = {"app": app["metadata"]["uid"]}
      pod = {"containers": [{"name": "main", "image": "app:1"}]}
      spec = {
          "replicas": app["spec"].get("replicas"),
          "selector": {"matchLabels": labels},
          "template": {"metadata": {"labels": labels}, "spec": pod},
      }
      metadata = child_metadata(app, name=app["spec"]["deploymentName"])
      desired = {"kind": "Deployment", "metadata": metadata, "spec": spec}
      await prune(controller, app, "Deployment", keep=[desired])
      await ensure(controller, desired)
      if actual := find_actual(controller, desired):
          await update_status(controller, app, available=actual["status"].get("availableReplicas", 0))

  def build(client, informers):
      controller = Controller(client, informers, "App", sync)
      owns(controller, "Deployment")
      return controller
