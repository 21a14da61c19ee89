# A correct operator without children. It adds labels to other people's ConfigMaps.
schema:
  required: [spec]
  properties:
    spec:
      type: object
      required: [targets]
      properties:
        targets: {type: array, items: {type: string, minLength: 1}}
        labels: {type: object, additionalProperties: {type: string}}
example:
- {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}}
- apiVersion: example.com/v1
  kind: Labeler
  metadata: {name: team}
  spec: {targets: [settings], labels: {team: shop}}
code: |
  from .client import API_VERSIONS
  from .controller import Controller
  from .objects import changed

  API_VERSIONS["Labeler"] = "example.com/v1"

  async def sync(controller, key):
      labeler = controller.cache.get(key)
      for name in labeler["spec"]["targets"] if labeler else []:
          target = await controller.client.get("ConfigMap", f"{labeler['metadata']['namespace']}/{name}")
          old = target["metadata"].get("labels", {})
          new = old | labeler["spec"].get("labels", {})
          if new != old:
              await controller.client.update(changed(target, "metadata", labels=new))

  def build(client, informers):
      return Controller(client, informers, "Labeler", sync)
