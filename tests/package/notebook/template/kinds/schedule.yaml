# A correct operator that starts a Job every few minutes, and deletes its old Jobs.
schema:
  required: [spec]
  properties:
    metadata: {type: object, properties: {name: {type: string, maxLength: 52}}}
    spec:
      type: object
      required: [minutes, image]
      properties:
        minutes: {type: integer, minimum: 1}
        image: {type: string}
        historyLimit: {type: integer, minimum: 1, default: 1}
        suspend: {type: boolean}
example:
- {apiVersion: example.com/v1, kind: Schedule, metadata: {name: report}, spec: {minutes: 1, image: "app:1"}}
code: |
  from .belonging import belongs_to
  from .client import API_VERSIONS, ignoring
  from .controller import Controller, update_status
  from .desired import ensure, find_actual
  from .objects import is_terminating, key_of
  from .owners import child_metadata, owns

  API_VERSIONS["Schedule"] = "example.com/v1"

  async def sync(controller, key):
      schedule = controller.cache.get(key)
      if schedule is None or is_terminating(schedule) or schedule["spec"].get("suspend"):
          return
      jobs = [job for job in controller.informers["Job"].cache.values() if belongs_to(job, schedule)]
      finished = sorted((job for job in jobs if job["status"].get("succeeded")), key=key_of)
      for job in finished[: -schedule["spec"]["historyLimit"]]:
          with ignoring("NotFound"):
              await controller.client.delete(job)
      period = schedule["spec"]["minutes"] * 60
      due = int(controller.client.now() // period * period)
      controller.queue.add_after(key, due + period - controller.client.now())
      if due > schedule.get("status", {}).get("lastRun", 0):
          pod = {"restartPolicy": "Never", "containers": [{"name": "main", "image": schedule["spec"]["image"]}]}
          metadata = child_metadata(schedule, name=f"{schedule['metadata']['name']}-{due}")
          job = {"kind": "Job", "metadata": metadata, "spec": {"backoffLimit": 2, "template": {"spec": pod}}}
          if not find_actual(controller, job):
              await ensure(controller, job)
          await update_status(controller, schedule, lastRun=due)

  def build(client, informers):
      controller = Controller(client, informers, "Schedule", sync)
      owns(controller, "Job")
      return controller
