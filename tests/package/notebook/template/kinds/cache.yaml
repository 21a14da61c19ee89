# A correct operator that creates a Deployment with `ensure`, and scales it with an update.
schema:
  properties:
    metadata: {type: object, properties: {name: {type: string, maxLength: 63}}}
    spec: {type: object, properties: {size: {type: integer, minimum: 1, maximum: 5}}}
    status:
      type: object
      properties:
        conditions: {type: array, items: {type: object, x-kubernetes-preserve-unknown-fields: true}}
        observedGeneration: {type: integer}
example:
- {apiVersion: example.com/v1, kind: Cache, metadata: {name: pages}, spec: {size: 3}}
code: |
  from .client import API_VERSIONS
  from .controller import Controller
  from .desired import ensure, find_actual
  from .objects import changed, is_terminating
  from .owners import child_metadata, owns
  from .status import reporting

  API_VERSIONS["Cache"] = "example.com/v1"

  async def sync(controller, key):
      cache = controller.cache.get(key)
      if cache is None or is_terminating(cache):
          return
      size = cache.get("spec", {}).get("size", 1)
      labels = {"cache": cache["metadata"]["name"]}
      pod = {"containers": [{"name": "main", "image": "memcached:1"}]}
      spec = {
          "minReadySeconds": 1,
          "replicas": size,
          "selector": {"matchLabels": labels},
          "template": {"metadata": {"labels": labels}, "spec": pod},
      }
      desired = {"kind": "Deployment", "metadata": child_metadata(cache), "spec": spec}
      async with reporting(controller, cache, lambda *_: ((True, "Scaled", ""), {})):
          actual = find_actual(controller, desired)
          if actual is None:
              await ensure(controller, desired)
          elif actual["spec"]["replicas"] != size:
              await controller.client.update(changed(actual, "spec", replicas=size))

  def build(client, informers):
      controller = Controller(client, informers, "Cache", sync)
      owns(controller, "Deployment")
      return controller
