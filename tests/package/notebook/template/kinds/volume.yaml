# A correct operator that expands a PersistentVolumeClaim. Its spec has no schema.
schema: {}
example:
- {apiVersion: example.com/v1, kind: Volume, metadata: {name: scratch}, spec: {size: 1G}}
code: |
  from .client import API_VERSIONS
  from .controller import Controller
  from .desired import ensure
  from .objects import is_terminating
  from .owners import child_metadata, owns

  API_VERSIONS.update(Volume="example.com/v1", PersistentVolumeClaim="v1")

  async def sync(controller, key):
      volume = controller.cache.get(key)
      if volume is None or is_terminating(volume):
          return
      size = volume.get("spec", {}).get("size")
      if not size:
          raise ValueError("spec.size is required")
      spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}}
      metadata = child_metadata(volume, labels=volume["metadata"].get("labels", {}))
      await ensure(controller, {"kind": "PersistentVolumeClaim", "metadata": metadata, "spec": spec})

  def build(client, informers):
      controller = Controller(client, informers, "Volume", sync)
      owns(controller, "PersistentVolumeClaim")
      return controller
