# A correct operator that reads the clock. A Preview has no pods at night, and expires.
schema:
  required: [spec]
  properties:
    metadata: {type: object, properties: {name: {type: string, maxLength: 63}}}
    spec:
      type: object
      properties:
        hours: {type: integer, minimum: 0, default: 24}
        wakeAt: {type: integer, minimum: 0, maximum: 23, default: 7}
        timeZone: {type: string, default: UTC}
example:
- {apiVersion: example.com/v1, kind: Preview, metadata: {name: draft}, spec: {wakeAt: 8}}
code: |
  import time
  from datetime import datetime, timedelta
  from zoneinfo import ZoneInfo

  from .client import API_VERSIONS, ignoring
  from .controller import Controller
  from .desired import ensure
  from .objects import is_terminating
  from .owners import child_metadata, owns

  API_VERSIONS["Preview"] = "example.com/v1"

  async def sync(controller, key):
      preview = controller.cache.get(key)
      if preview is None or is_terminating(preview):
          return
      assert abs(time.time() - controller.client.now()) < 0.001
      now = datetime.now(ZoneInfo(preview["spec"]["timeZone"]))
      created = datetime.fromisoformat(preview["metadata"]["creationTimestamp"])
      expiry = created + timedelta(hours=preview["spec"]["hours"])
      if now >= expiry:
          with ignoring("NotFound"):
              await controller.client.delete(preview)
          return
      labels = {"preview": preview["metadata"]["name"]}
      pod = {"containers": [{"name": "main", "image": "app:1"}]}
      spec = {
          "replicas": int(now.hour >= preview["spec"]["wakeAt"]),
          "selector": {"matchLabels": labels},
          "template": {"metadata": {"labels": labels}, "spec": pod},
      }
      metadata = child_metadata(preview, annotations={"expires": expiry.isoformat()})
      await ensure(controller, {"kind": "Deployment", "metadata": metadata, "spec": spec})
      controller.queue.add_after(key, min(3600 - time.time() % 3600, (expiry - now).total_seconds()))

  def build(client, informers):
      controller = Controller(client, informers, "Preview", sync)
      owns(controller, "Deployment")
      return controller
