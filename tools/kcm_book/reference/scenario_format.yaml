# Descriptions and examples for the scenario reference and the JSON Schema.
# After a change, run: python tools/scenario_schema.py
#
#   text      describes the mapping; an entry without it is only a group of shared keys
#   shares    other entries that describe some of its keys
#   keys      describes each key
#   defaults  the defaults that no class declares; tests compare them with omitting the key
#   example   scenario fragments; tests add each to demo.yaml from the reference page and run it

scenario:
  text: >-
    A scenario defines a simulated cluster, the actions and faults to apply to it, and assertions
    about the result.
  keys:
    version: >-
      Version of the file format; see
      [Scenario versions](../guides/how_pods_behave.md#scenario-versions).
    id: >-
      Name of the scenario and of the namespace that it runs in. Use at most 63 lowercase letters,
      digits and hyphens.
    title: One-line summary, shown in reports.
    controller: >-
      The controller that the scenario demonstrates. This is informational and does not select which
      controllers run.
    nodes: Number of Ready nodes to generate. They are named `node-1`, `node-2` and so on.
    node: >-
      Resources, labels and taints of the nodes that are generated at the start of the run.
    start: >-
      Date and time at the start of the run, from 1970 to 2199. A timestamp without a time zone is
      in UTC. Defaults to midnight on January 1, 2026.
    startAtSecond: >-
      Start the run at this second of the minute, for example just before a CronJob is due. Ignored
      if `start` is set.
    seed: Random seed. The same scenario and seed always produce the same run.
    managerFlags: >-
      kube-controller-manager flags, each written as `--flag=value`. The report lists any flags that
      have no effect on the simulation.
    batch: >-
      Preset for the controllers' client rate limits. `qps` selects the Kubernetes defaults of 20
      requests per second with a burst of 30. So does `default`, except in version 1. Otherwise, both
      the rate and the burst are 1000. Limits that you set in `managerFlags` override the preset.
    heartbeat: Interval between node heartbeats, in seconds. Must be greater than 0.
    release: >-
      Kubernetes version to emulate. The controllers follow its
      [listed differences](kubernetes_versions.md). For 1.25 and later, so does the API server.
      Quote the value, because YAML reads 1.30 as the number 1.3.
    reference: >-
      Where the behavior was reported, such as an upstream issue. It appears in the report and does
      not affect the run.
    lesson: >-
      A paragraph that explains what the scenario shows. It appears in the report and does not
      affect the run.
    kubelet: How pods start, become ready and exit.
    objects: >-
      Kubernetes manifests, applied in order at the start of the run. Include a StorageClass or
      PersistentVolumes to simulate [volumes](../guides/how_pods_behave.md#volumes).
    actions: Changes to make to the cluster at given times.
    faults: Failures to inject.
    load: Metrics for HorizontalPodAutoscalers.
    until: How long to run, in simulated time.
    expect: Assertions about the run.
  defaults: {version: 2, batch: default}
  example: |
    version: 2
    title: A low rate limit with a large burst on 1.30
    controller: deployment
    reference: incident 42
    lesson: Rate limits slow rollouts.
    nodes: 5
    seed: 7
    release: "1.30"
    start: "2026-03-29T00:30:00Z"
    heartbeat: 5
    batch: burst
    managerFlags: [--kube-api-qps=10]
    ---
    startAtSecond: 55

node:
  text: >-
    `node` configures the nodes that are generated at the start of the run.
  keys:
    allocatable: >-
      Allocatable resources of each node. The defaults are 64 CPUs, 256Gi of memory, 1Ti of
      ephemeral storage and one million pods.
    labels: >-
      Additional node labels. The values in a list are assigned round-robin, starting with the first
      node.
    taints: Taints to put on each of these nodes.
  example: |
    node:
      allocatable:
        cpu: 4
        memory: 8Gi
      labels: {disktype: [ssd, hdd]}
      taints:
      - key: pool
        value: spot
        effect: PreferNoSchedule

taint:
  text: >-
    A taint has the same format as an entry in a Node's `spec.taints`.
  keys:
    key: The taint key.
    value: The taint value. Empty by default.
    effect: The effect on pods that do not tolerate the taint.

taintChange:
  text: A taint in a `taintNode` or `addNode` action.
  shares: [taint]
  keys:
    effect: >-
      The effect on pods that do not tolerate the taint. Required to add a taint. If you omit it
      when you remove a taint, all taints with the key are removed.
    remove: Remove this taint instead of adding it. Only `taintNode` uses this key.
  defaults: {remove: false}

kubelet:
  text: >-
    The simulator runs no containers, so `kubelet` defines how pods behave. By default, a pod
    starts, becomes ready and runs until it is deleted. The pod's spec can change that; see
    [How pods behave](../guides/how_pods_behave.md).
  keys:
    scheduleAfter: Time from the pod's creation until the scheduler first tries to bind it.
    neverSchedule: Never bind the pod to a node. Ignored if the pod has a `nodeName`.
    node: >-
      Bind the pod to the node with this number, bypassing the scheduler's filters. Ignored if the
      pod has a `nodeName`.
    startAfter: >-
      Time from the pod's binding until the kubelet tries to start its first container.
    neverStart: Keep the pod Pending after it is bound.
    neverPull: >-
      Make image pulls fail, so that containers wait in `ImagePullBackOff`. Use `true` for all
      containers, or a list of container names.
    readyAfter: >-
      How long the application takes to respond after its container starts. Most
      [probes](../guides/how_pods_behave.md#probes) fail until then, and a startup or liveness probe
      that reaches its failure threshold kills the container. A container without any probe becomes
      ready after this delay. If this is 0, the kubelet reports such a pod as running and ready in
      the same status update.
    neverReady: Run the pod, but never report it as ready.
    exit: >-
      When and how the regular containers exit. If this key is omitted or `null`, a trivial command
      decides, and other containers keep running. With `restartPolicy: Always`, the container
      restarts with a backoff. In version 1, the pod finishes instead.
    exits: >-
      Overrides `exit` for individual containers, by name, including init containers. `null` keeps a
      container running. Ranges are not allowed here. A pod finishes when its last regular
      container exits for good.
    restarts: >-
      How many times a container that exits on its own restarts before it recovers: it then exits
      with code 0 or, with `restartPolicy: Always`, keeps running. With 0 or -1, it never recovers.
      In version 1, a container with `restartPolicy: OnFailure` restarts without a backoff, and 0
      means that it succeeds the first time.
    initialRestartCount: The restart count that containers start with.
    terminationGrace: >-
      Time from the pod's deletion until its containers exit, unless a preStop hook takes longer.
      When the grace period ends, they are killed with exit code 137. Version 1 ignores that limit.
      A command such as `sleep` ignores SIGTERM by default, but not if you set this key.
    terminationExitCode: >-
      Exit code of containers that stop on SIGTERM. Because the default is nonzero, a pod that is
      deleted normally can have the phase Failed just before it is removed.
    gap: >-
      Minimum number of seconds between state transitions of any two pods. A transition occurs when
      a running pod becomes ready, exits or terminates. A nonzero value also aligns these
      transitions to multiples of half a second, so that pods always change in the same order. Image
      pulls, init containers and backoffs are not aligned. This setting serves mainly to replay
      recorded runs.
    overrides: >-
      Kubelet settings that apply only to particular pods.
  defaults: {gap: 0}
  example: |
    kubelet:
      scheduleAfter: 0.5
      startAfter: 2s..5s
      readyAfter: 3s
      initialRestartCount: 1
      terminationGrace: 10s
      terminationExitCode: 0
      neverPull: [proxy]
      gap: 0.1

exit:
  text: >-
    `exit` makes containers exit on their own, as a Job's containers do.
  keys:
    after: How long the container runs.
    code: >-
      The container's exit code. When the pod finishes, its phase becomes Succeeded if all regular
      containers have exited with 0, and Failed otherwise.
    podConditions: >-
      Conditions to add to the pod when this exit finishes it, for example to trigger a Job's pod
      failure policy.
  example: |
    kubelet:
      exit:
        after: 20s..40s
        code: 137
        podConditions:
        - type: DisruptionTarget
          status: "True"
          reason: TerminationByKubelet
          message: node shutdown
      exits: {proxy: {after: 5s}}
      restarts: 2

condition:
  text: Each entry of `podConditions` is added to the pod's `status.conditions`.
  keys:
    type: The condition type.
    status: The condition status. Quote it, so that YAML does not read it as a boolean.
    reason: A machine-readable reason.
    message: A human-readable message.

override:
  text: >-
    An override changes kubelet settings for the pods that it matches. All matching overrides apply,
    in order.
  shares: [kubelet]
  keys:
    match: >-
      Selects the pods that the override applies to.
  example: |
    kubelet:
      overrides:
      - match:
          image: "web:2"
          share: 20%
        neverReady: true
      - match: {index: [1, 2]}
        node: 3

match:
  text: A pod must satisfy every key in `match`.
  keys:
    index: >-
      Matches a pod by its number. Pods are numbered in the order in which they are created,
      starting at 1.
    indexFrom: >-
      Matches the pod with this number and all pods that are created after it.
    labels: Labels that the pod must have.
    name: Name of the pod.
    namespace: Namespace of the pod.
    image: Image of any of the pod's containers or init containers.
    images: >-
      A map from container names to the images that those containers must use. You can also name
      init containers.
    jobIndex: Completion index of a pod in an Indexed Job.
    owner: >-
      The pod's controller, as `Kind` or `Kind/name`. A Deployment's pods are owned by a ReplicaSet.
    share: >-
      Randomly selects this percentage of the pods that match the other keys. For example, 20%
      selects exactly one pod in each group of five.
    chance: >-
      Selects each pod that matches the other keys with this probability, independently of the
      other pods. Use it for failures that a retry can repeat. In version 2, each restart of a pod
      with `restartPolicy: OnFailure` gets the override's `exit` with this probability too.
  example: |
    kubelet:
      overrides:
      - match:
          labels: {app: web}
          images: {web: "web:1"}
          indexFrom: 3
        neverStart: true
      - match:
          name: db-0
          namespace: demo
        neverSchedule: true
      - match:
          owner: Job/report
          jobIndex: 0
          chance: 50%
        exit: {after: 5s, code: 1}

load:
  text: >-
    Each entry of `load` defines a metric that a HorizontalPodAutoscaler (HPA) can read. An entry
    with neither `target` nor `object` is an external metric.
  keys:
    metric: >-
      Either `cpu`, `memory` or the name of a custom metric. `cpu` and `memory` require `target`.
    total: >-
      A constant value, or a map from times to values. The value is interpolated linearly between
      those times, and is constant before the first time and after the last time.
    perPod: >-
      A value that each running pod of `target` has in addition to its share of `total`, so scaling
      up does not lower it. In a map, times count from the container's start, which can describe a
      spike during startup. Set `total`, `perPod` or both.
    target: >-
      The workload that receives the load, as `kind/name`. The total is divided equally among its
      ready pods. If all its containers have a limit, a pod uses no more than their sum.
    object: The object that the metric describes, as `kind/name`. Cannot be combined with `target`.
    container: The container that handles the load. Defaults to the first one.
    unmeasured: >-
      Number of pods in the target workload that report no metrics. The newest pods are chosen.
    namespace: >-
      Restricts the metric to one namespace. By default, the metric exists in every namespace.
  example: |
    load:
    - metric: cpu
      target: deployment/web
      container: web
      total: {0: 500m, 5m: 4}
      perPod: {0: 1, 30s: 50m}
      unmeasured: 1
    - metric: hits
      object: ingress/shop
      namespace: demo
      total: 900
    - metric: queue_length
      total: 500

timing:
  keys:
    at: When to perform the action, measured from the start of the run.

object:
  keys:
    kind: >-
      Kind of the object, such as `Deployment`. Plural and short names also work, as in kubectl.
    name: Name of the object.
    namespace: Namespace of the object. Defaults to the scenario's namespace.

pick:
  keys:
    pick: >-
      Which of the matching pods to act on. `ready` and `notReady` select the oldest pod in that
      state. The action is rejected if there is no such pod.
    "n": >-
      The number of the pod to select when `pick` is `nth`. All pods in the run are numbered in the
      order in which they are created, starting at 1.
    selector: Labels that the pods must have. By default, every pod in the namespace matches.
    namespace: Namespace of the pods. Defaults to the scenario's namespace.
  defaults: {"n": 1}

onNode:
  keys:
    node: >-
      The name or number of the node. Nodes are numbered from 1.

action.create:
  text: >-
    Creates an object, like `kubectl create`. The action is rejected if the object already exists.
  shares: [timing]
  keys:
    object: The manifest, of any kind.
  example: |
    actions:
    - at: 10
      do: create
      object:
        apiVersion: v1
        kind: ConfigMap
        metadata: {name: settings}

action.apply:
  text: >-
    Creates or updates objects, like `kubectl apply`. Set either `object` or `files`.
  shares: [timing]
  keys:
    object: The manifest, of any kind.
    files: >-
      Files or directories of manifests, relative to the scenario file. Namespaces and CRDs are
      applied first, and a rejected object does not stop the others. Helm test hooks are skipped,
      and placeholders such as `$NS` are not replaced.
  example: |
    actions:
    - at: 10
      do: apply
      object:
        apiVersion: v1
        kind: ResourceQuota
        metadata: {name: pods}
        spec: {hard: {pods: "5"}}
    ---
    actions:
    - at: 10
      do: apply
      files: [deployment.yaml]

action.patch:
  text: Patches an object, like `kubectl patch`.
  shares: [timing, object]
  keys:
    patch: >-
      The fields to change. For a JSON patch, specify a list of operations instead.
    type: >-
      The patch type: strategic merge patch, JSON merge patch or JSON patch.
  defaults: {type: strategic}
  example: |
    actions:
    - at: 10
      do: patch
      kind: Deployment
      name: web
      type: merge
      patch:
        spec: {minReadySeconds: 5}

action.scale:
  text: Scales a workload, like `kubectl scale`.
  shares: [timing, object]
  keys:
    replicas: The desired number of replicas.
  example: |
    actions:
    - at: 10
      do: scale
      kind: Deployment
      name: web
      namespace: $NS
      replicas: 5

action.setImage:
  text: Changes a container image, like `kubectl set image`.
  shares: [timing, object]
  keys:
    image: The new image.
    container: Name of the container. Defaults to the first one.
  example: |
    actions:
    - at: 10
      do: setImage
      kind: Deployment
      name: web
      container: web
      image: "web:2"

action.restart:
  text: Starts a rollout of a Deployment, StatefulSet or DaemonSet, like `kubectl rollout restart`.
  shares: [timing, object]
  example: |
    actions:
    - at: 10
      do: restart
      kind: Deployment
      name: web

action.pause:
  text: Pauses a Deployment's rollout, like `kubectl rollout pause`.
  shares: [timing, object]
  example: |
    actions:
    - at: 10
      do: pause
      kind: Deployment
      name: web

action.resume:
  text: Resumes a paused Deployment, like `kubectl rollout resume`.
  shares: [timing, object]
  example: |
    actions:
    - at: 10
      do: pause
      kind: Deployment
      name: web
    - at: 20
      do: resume
      kind: Deployment
      name: web

action.undo:
  text: Rolls back to an earlier revision, like `kubectl rollout undo`.
  shares: [timing, object]
  keys:
    toRevision: The revision to restore, or 0 for the previous one.
  defaults: {toRevision: 0}
  example: |
    actions:
    - at: 10
      do: restart
      kind: Deployment
      name: web
    - at: 20
      do: undo
      kind: Deployment
      name: web
      toRevision: 1

action.status:
  text: >-
    Adds the current output of `kubectl rollout status` to the timeline, without waiting for the
    rollout.
  shares: [timing, object]
  keys:
    revision: The revision to report on, or 0 for the latest.
  defaults: {revision: 0}
  example: |
    actions:
    - at: 10
      do: status
      kind: Deployment
      name: web
      revision: 1

action.history:
  text: Adds the output of `kubectl rollout history` to the timeline.
  shares: [timing, object]
  keys:
    revision: The revision to show in detail, or 0 to list all revisions.
  defaults: {revision: 0}
  example: |
    actions:
    - at: 10
      do: history
      kind: Deployment
      name: web
      revision: 1

action.delete:
  text: Deletes an object, like `kubectl delete`.
  shares: [timing, object]
  keys:
    name: Name of the object. For a Namespace, `null` means the scenario's namespace.
    propagation: The cascading deletion policy for the object's dependents.
    gracePeriodSeconds: Overrides the object's termination grace period.
  defaults: {propagation: Background}
  example: |
    actions:
    - at: 10
      do: delete
      kind: Deployment
      name: web
      propagation: Foreground
      gracePeriodSeconds: 5

action.deleteOwned:
  text: >-
    Finds the objects of the given kind that have an owner, and deletes the newest one. Use this
    action for objects with generated names, such as a Deployment's ReplicaSet.
  shares: [timing, object, action.delete]
  example: |
    actions:
    - at: 10
      do: deleteOwned
      kind: ReplicaSet

action.scaleOwned:
  text: >-
    Finds the objects of the given kind that have an owner, and scales the newest one.
  shares: [timing, object]
  keys:
    replicas: The desired number of replicas.
  example: |
    actions:
    - at: 10
      do: scaleOwned
      kind: ReplicaSet
      replicas: 1

action.deletePod:
  text: Deletes pods, regardless of any PodDisruptionBudget.
  shares: [timing, pick]
  keys:
    gracePeriodSeconds: >-
      Overrides the pod's termination grace period. Use 0 to force immediate deletion.
  example: |
    actions:
    - at: 10
      do: deletePod
      pick: oldest
      selector: {app: web}
      gracePeriodSeconds: 0

action.evictPod:
  text: >-
    Evicts pods through the Eviction API. If a PodDisruptionBudget blocks an eviction, the action is
    rejected and is not retried.
  shares: [timing, pick]
  example: |
    actions:
    - at: 10
      do: evictPod
      pick: nth
      n: 2
      namespace: $NS

action.relabelPod:
  text: Changes pod labels, like `kubectl label --overwrite`.
  shares: [timing, pick]
  keys:
    labels: The labels to set. A `null` value removes the label.
  example: |
    actions:
    - at: 10
      do: relabelPod
      pick: newest
      labels: {app: null, debug: "1"}

action.annotatePod:
  text: Changes pod annotations, like `kubectl annotate --overwrite`.
  shares: [timing, pick]
  keys:
    annotations: The annotations to set. A `null` value removes the annotation.
  example: |
    actions:
    - at: 10
      do: annotatePod
      pick: all
      annotations: {team: shop}

action.setPodPhase:
  text: Sets the phase of pods, regardless of the kubelet settings.
  shares: [timing, pick]
  keys:
    phase: >-
      The new phase. The containers exit with code 0 for `Succeeded`, and with code 1 for `Failed`.
    reason: The value for the pod's `status.reason`. Empty by default.
  example: |
    actions:
    - at: 10
      do: setPodPhase
      pick: oldest
      phase: Failed
      reason: Evicted

action.setPodReady:
  text: Sets the Ready condition of running pods, as a readiness probe would.
  shares: [timing, pick]
  keys:
    ready: Whether the pods are ready.
  example: |
    actions:
    - at: 10
      do: setPodReady
      pick: ready
      ready: false

action.failProbe:
  text: >-
    Makes a probe of running pods fail for a while, as when a dependency is down. At the probe's
    failure threshold, the container is killed or becomes unready.
  shares: [timing, pick]
  keys:
    probe: The kind of probe that fails. Pods that have no such probe are not affected.
    for: How long the probe fails, even if the container restarts.
  example: |
    actions:
    - at: 2
      do: patch
      kind: Deployment
      name: web
      patch:
        spec:
          template:
            spec:
              containers:
              - {name: web, livenessProbe: {httpGet: {port: 80}}}
    - at: 10
      do: failProbe
      pick: all
      probe: liveness
      for: 45s

action.setNodeReady:
  text: Sets a node's Ready condition, or stops its heartbeats.
  shares: [timing, onNode]
  keys:
    ready: >-
      Whether the kubelet reports the node as Ready. If the kubelet was stopped, this action starts
      it again.
    stopHeartbeat: >-
      Stop the kubelet instead of setting the condition, and leave it to the node lifecycle
      controller to detect the failure. The value of `ready` is then ignored.
  defaults: {stopHeartbeat: false}
  example: |
    actions:
    - at: 10
      do: setNodeReady
      node: 1
      ready: false
      stopHeartbeat: true

action.addNode:
  text: >-
    Adds a Ready node, which is named with the next node number, such as `node-4`. The top-level
    `node` settings do not apply to it.
  shares: [timing]
  keys:
    labels: Additional labels for the node.
    taints: The node's taints.
    allocatable: >-
      The node's allocatable resources, with the same defaults as in the top-level `node` key.
  example: |
    actions:
    - at: 10
      do: addNode
      labels: {pool: gpu}
      allocatable: {cpu: 8}
      taints:
      - key: gpu
        effect: NoSchedule

action.removeNode:
  text: Deletes a Node object without draining it, like `kubectl delete node`.
  shares: [timing, onNode]
  example: |
    actions:
    - at: 10
      do: removeNode
      node: node-3

action.taintNode:
  text: Adds or removes node taints, like `kubectl taint --overwrite`.
  shares: [timing, onNode]
  keys:
    taints: The taints to add. Each replaces any existing taint with the same key and effect.
    remove: Remove all the listed taints instead of adding them.
  defaults: {remove: false}
  example: |
    actions:
    - at: 10
      do: taintNode
      node: 1
      taints:
      - key: repair
        effect: NoExecute
      - key: gpu
        effect: NoSchedule
        remove: true
    - at: 20
      do: taintNode
      node: 1
      remove: true
      taints:
      - key: repair
        effect: NoExecute

action.labelNode:
  text: Changes node labels, like `kubectl label --overwrite`.
  shares: [timing, onNode]
  keys:
    labels: The labels to set. A `null` value removes the label.
  example: |
    actions:
    - at: 10
      do: labelNode
      node: 1
      labels: {disktype: ssd}

action.cordonNode:
  text: Marks a node as unschedulable, like `kubectl cordon`.
  shares: [timing, onNode]
  keys:
    cordon: Set to `false` to uncordon the node.
  defaults: {cordon: true}
  example: |
    actions:
    - at: 10
      do: cordonNode
      node: 1
      cordon: true

action.drain:
  text: >-
    Cordons a node and evicts its pods, like `kubectl drain --ignore-daemonsets
    --delete-emptydir-data`. Evictions that a PodDisruptionBudget blocks are retried every 5
    seconds. Mirror pods stay. Later actions do not wait for the drain to finish.
  shares: [timing, onNode]
  keys:
    force: >-
      Also evict pods that have no controller. Otherwise, an unfinished one causes the drain to be
      rejected, and the node stays cordoned.
    gracePeriodSeconds: Overrides the termination grace period of the pods.
    timeout: How long to wait before giving up, or 0 to wait forever.
  defaults: {force: false, timeout: 0}
  example: |
    actions:
    - at: 10
      do: drain
      node: 1
      force: true
      gracePeriodSeconds: 10
      timeout: 30s

action.upgradeNodes:
  text: >-
    Upgrades the nodes one at a time. Each node is drained as by the `drain` action, goes down,
    comes back and is uncordoned. A drain that fails or times out stops the upgrade and leaves its
    node cordoned. Later actions do not wait for the upgrade to finish.
  shares: [timing]
  keys:
    nodes: The numbers or names of the nodes, in order. Defaults to all nodes.
    downtime: How long each node is down.
    force: Also evict pods that have no controller. Otherwise, such a pod stops the upgrade.
    gracePeriodSeconds: Overrides the termination grace period of the pods.
    timeout: How long to wait for each drain, or 0 to wait forever.
  defaults: {downtime: 60, force: false, timeout: 3600}
  example: |
    actions:
    - at: 10
      do: upgradeNodes
      nodes: [1, 2]
      downtime: 5s
      force: true
      gracePeriodSeconds: 10
      timeout: 5m

action.restartManager:
  text: >-
    Kills the controller manager and restarts it immediately, with empty caches, work queues and
    expectations.
  shares: [timing]
  example: |
    actions:
    - at: 10
      do: restartManager

window:
  keys:
    at: When the fault starts, measured from the start of the run.
    afterWrite: >-
      Start the fault immediately after the controller manager has made this many successful writes.
      Writes to Events, Leases and ServiceAccounts are not counted. Cannot be combined with `at`.
    until: When the fault ends, measured from the start of the run.
    for: How long the fault lasts. Cannot be combined with `until`.

scope:
  keys:
    resource: >-
      Affect only this resource, given as a kind (`Pod`) or a plural (`pods`). By default, all
      resources are affected.
    verb: Affect only requests with this verb. By default, all verbs are affected.
    agent: >-
      Affect only requests with this user agent, such as `replicaset-controller`. The name is not
      validated, so a misspelled agent matches nothing.

fault.callError:
  text: Makes API requests fail.
  shares: [window, scope]
  keys:
    error: The error to return.
    rate: The probability that a matching request fails.
    times: The maximum number of requests to fail. Unlimited by default.
    after: >-
      How many seconds the client waits before it receives a `timeout` or `timeoutAfterWrite` error.
    retryAfter: >-
      The value of the Retry-After header that is sent with a `throttled` error, in seconds.
  example: |
    faults:
    - fault: callError
      error: throttled
      rate: 20%
      retryAfter: 2
      until: 30
    - fault: callError
      error: timeoutAfterWrite
      agent: replicaset-controller
      verb: create
      resource: pods
      times: 1
      after: 5

fault.latency:
  text: >-
    Replaces the normal latency of API requests, watch events or both. At least one of `call` and
    `watch` is required, and `verb` and `agent` apply only to `call`.
  shares: [window, scope]
  keys:
    call: Round-trip time of a request.
    watch: Delivery time of a watch event. Values below the normal latency have no effect.
  example: |
    faults:
    - fault: latency
      call: {median: 0.05, p99: 2}
      watch: [0.1, 0.5]

fault.watchLag:
  text: Delays watch events, so that controllers read from a stale cache. Events stay in order.
  shares: [window, scope]
  keys:
    seconds: The delay to add.
  example: |
    faults:
    - fault: watchLag
      resource: pods
      seconds: 2s..5s

fault.stallWatch:
  text: >-
    Holds back watch events until the fault ends, and then delivers them all. The connections stay
    open. Requires `for` or `until`.
  shares: [window, scope]
  keys:
    openOnly: >-
      Stall only the watches that are open when the fault starts, as a dead connection does. A
      client that reconnects receives events again.
  example: |
    faults:
    - fault: stallWatch
      resource: pods
      at: 1
      for: 20s
      openOnly: true

fault.dropWatch:
  text: >-
    Closes open watch connections. With `for` or `until`, new watches fail until the fault ends.
    Otherwise, clients can reconnect immediately.
  shares: [window, scope]
  keys:
    expired: Respond with 410 Gone when a client resumes its watch, which forces a relist.
  example: |
    faults:
    - fault: dropWatch
      at: 10
      expired: true

fault.duplicateEvents:
  text: Delivers watch events twice.
  shares: [window, scope]
  keys:
    rate: The probability that the events in a batch are duplicated.
  example: |
    faults:
    - fault: duplicateEvents
      rate: 50%

fault.staleCache:
  text: >-
    Freezes an API server replica at an earlier state. A controller manager that starts during the
    fault sends its list and watch requests to that replica, while its other requests go to the
    up-to-date server. The replica rejects streaming lists, which prevent this in a default cluster
    of 1.34 or later. Combine it with `crashManager` or `loseLease`. Requires `for` or `until`.
  shares: [window]
  keys:
    behind: How far the replica lags behind when the fault starts.
    versions: Additional lag, as a number of `resourceVersion` increments.
  example: |
    faults:
    - fault: crashManager
      at: 10
    - fault: staleCache
      at: 10
      for: 6s
      behind: 9s
      versions: 2

fault.crashManager:
  text: >-
    Kills the controller manager. Requests that have not reached the API server are lost, and the
    new process starts with empty caches, work queues and expectations.
  shares: [window]
  keys:
    restartAfter: Time until the controller manager restarts, or `null` to leave it stopped.
  example: |
    faults:
    - fault: crashManager
      afterWrite: 3
      restartAfter: 5s

fault.loseLease:
  text: >-
    Makes the controller manager lose its leader election lease, which causes a failover to a new
    instance.
  shares: [window]
  keys:
    takenOverAfter: Time until the new leader starts.
    overlap: >-
      How long the old leader keeps running alongside the new one (split brain). If this is 0, the
      old leader exits as soon as it loses the lease.
  example: |
    faults:
    - fault: loseLease
      at: 10
      takenOverAfter: 5s
      overlap: 3s

fault.nodeDeath:
  text: >-
    Simulates a node failure. The kubelet stops sending heartbeats, and no longer starts or
    terminates pods. Evicted pods remain Terminating until the node recovers or is deleted.
  shares: [window]
  keys:
    node: >-
      The name or number of the node. Nodes are numbered from 1.
    returnAfter: >-
      Time until the node recovers. By default, the node never recovers.
    detectedAfter: >-
      Approximate time from the failure until the node is marked as unreachable, unless you set
      `--node-monitor-grace-period`. With the default, the controller's grace period applies, which
      is 40 s before Kubernetes 1.32.
    evictedAfter: >-
      Approximate time from the failure until pods with the default tolerations are evicted. Must be
      at least `detectedAfter`. The controller's eviction limits still apply.
  example: |
    faults:
    - fault: nodeDeath
      at: 10
      node: 1
      detectedAfter: 20s
      evictedAfter: 30s
      returnAfter: 45s

fault.clockSkew:
  text: Shifts the controller manager's wall clock relative to the rest of the cluster.
  shares: [window]
  keys:
    ahead: The offset in seconds. A negative value sets the clock back.
  example: |
    faults:
    - fault: clockSkew
      ahead: -30

fault.podChaos:
  text: Repeatedly disrupts one running pod, chosen at random.
  shares: [window]
  keys:
    every: Time between disruptions. Must be greater than 0.
    effect: >-
      Whether the pod fails, is deleted, is evicted or becomes unready. Only `evict` respects
      PodDisruptionBudgets.
    selector: Labels that the pod must have. By default, every pod in the namespace matches.
    namespace: Namespace of the pods. Defaults to the scenario's namespace.
  example: |
    faults:
    - fault: podChaos
      every: {mean: 10}
      effect: delete
      selector: {app: web}
      namespace: demo

assertion:
  text: An assertion checks an object or a count, either at one point in time or over an interval.
  keys:
    at: The assertion must hold at this time.
    within: >-
      The assertion must hold at least once in this interval. If you specify a single duration, the
      interval lasts from the start of the run until that time.
    always: >-
      The assertion must hold throughout this interval. Use `true` for the whole run. If you specify
      a single duration, the interval lasts from the start of the run until that time.
    object: >-
      The object to check, as `Kind/name` or `Kind/namespace/name`. Requires `path`, `exists` or
      `verdict`.
    path: >-
      The field to compare, such as `spec.replicas`, `spec.containers[0].image`,
      `status.conditions[type=Ready].status` or `metadata.annotations['a.b/c']`. If you write the
      assertion inside braces (YAML flow style), you must quote a path that contains brackets, as in
      `"spec.containers[0].image"`. A missing numeric field is treated as 0, because the API omits
      many zeros. The assertion fails if the object never existed during the run.
    exists: >-
      Whether the object must exist. If you also specify `path`, this key checks whether that field
      is set. This key cannot be combined with a comparison.
    verdict: >-
      The overall state of a pod, or of a workload other than a CronJob. A workload is `complete`
      when all desired replicas are up to date and available, and there are no extra replicas. Pods
      that `OnDelete` or a partition holds back count as up to date. A Job is `complete` when it has
      the Complete condition, and a pod is `complete` when it is ready or has succeeded. `failing`
      means that the status reports a failure, such as an exceeded progress deadline. Any other
      state is `progressing`. This key cannot be combined with a comparison.
    pods: Counts the pods that match a filter.
    event: Counts the Events that match a filter.
    writes: Counts the API writes that match a filter.
    syncs: Counts a controller's syncs (reconciles).
    refused: Counts the rejected actions that match a filter.
    count: The count must equal this number. To compare a field, use `equals`.
    equals: The field or count must equal this value. An omitted field does not equal `false`.
    notEquals: The field or count must differ from this value.
    atLeast: >-
      The field or count must be greater than or equal to this number. For a field, either side can
      be a quantity, such as `250m`.
    atMost: >-
      The field or count must be less than or equal to this number. For a field, either side can be
      a quantity, such as `8Gi`.
    contains: The field must contain this substring, list item or map key.
    matches: >-
      The field must be a string that contains a match for this Python regular expression.
      A match that takes more than 3 seconds is an error.
  example: |
    expect:
    - within: 30s
      object: Deployment/web
      verdict: complete
    - always: [10, 60]
      object: Deployment/web
      path: status.availableReplicas
      atLeast: 2
      atMost: 4
    - at: 10
      object: Deployment/web
      path: spec.replicas
      equals: 3
    - object: Deployment/web
      path: spec.strategy.type
      notEquals: Recreate
      contains: Update
      matches: ^Rolling
    - object: Deployment/web
      path: metadata.deletionTimestamp
      exists: false

podsFilter:
  text: >-
    `pods` counts the matching pods in all namespaces. Terminating and finished pods are included
    unless you filter them out.
  keys:
    phase: >-
      The pod's phase. A pod that is deleted normally can have the phase `Failed` just before it is
      removed, because its containers exit with code 143 by default. To exclude such pods, add
      `deleting: false`.
    ready: Whether the pod's Ready condition is True. A terminating pod can still be ready.
    owner: >-
      Name of the pod's controller. For a Deployment, this is the generated name of a ReplicaSet, so
      `labels` is usually easier.
    labels: Labels that the pod must have.
    node: >-
      Name of the pod's node, such as `node-1`. Node numbers are not accepted here.
    deleting: Whether the pod is terminating.
    name: Name of the pod.
  example: |
    actions:
    - at: 10
      do: create
      object:
        apiVersion: apps/v1
        kind: StatefulSet
        metadata: {name: db}
        spec:
          selector: {matchLabels: {app: db}}
          template:
            metadata: {labels: {app: db}}
            spec: {containers: [{name: db, image: "db:1"}]}
    expect:
    - pods:
        labels: {app: web}
        node: $NODE1
        phase: Running
        ready: true
        deleting: false
      count: 1
    - pods: {owner: db, name: db-0}
      count: 1

eventFilter:
  text: >-
    `event` counts the matching Events since the start of the run, including repeats. If you do not
    specify a comparison, the assertion passes when there is at least one match.
  keys:
    reason: The Event's reason, such as `FailedCreate`.
    type: Either `Normal` or `Warning`.
    object: The involved object, as `Kind/name` or `Kind/namespace/name`.
    message: A substring of the Event's message.
  example: |
    expect:
    - event:
        object: Deployment/web
        type: Normal
        reason: ScalingReplicaSet
        message: Scaled up

writesFilter:
  text: >-
    `writes` counts the matching write requests that have reached the API server, including rejected
    ones.
  keys:
    resource: >-
      A resource (`pods`), a subresource (`pods/status`), or a resource with all its subresources
      (`pods/*`). Defaults to everything except Events, Leases and ServiceAccounts.
    verb: The request's verb.
    agent: >-
      The client that sent the request. Use a controller's name, `user`, `kubelet`, `scheduler`,
      `kube-apiserver`, or `cluster` for the simulator's own writes.
    name: Name of the object.
    code: HTTP status code of the response.
    since: Count only writes at or after this time.
  defaults: {since: 0}
  example: |
    expect:
    - writes:
        agent: replicaset-controller
        verb: create
        resource: pods
        code: 201
      count: 3
    - writes: {name: web, since: 30s}
      count: 0

syncsFilter:
  text: >-
    `syncs` counts how many times a controller has finished processing a key from its work queue.
  keys:
    controller: The controller's name. The garbage collector is not supported.
    name: Name of the reconciled object.
    failed: Whether the sync returned an error.
    since: Count only syncs that finished at or after this time.
  defaults: {since: 0}
  example: |
    expect:
    - syncs:
        controller: deployment-controller
        name: web
        failed: true
        since: 10s
      count: 0

refusedFilter:
  text: >-
    `refused` counts the actions that the API server or kubectl has rejected. If you do not specify
    a comparison, the assertion passes when there is at least one match.
  keys:
    action: Name of the action, such as `create`.
    reason: The API server's reason, such as `Forbidden`, `NotFound` or `Invalid`.
    code: HTTP status code of the response.
    message: A substring of the error message.
  example: |
    actions:
    - at: 10
      do: delete
      kind: Job
      name: migrate
    expect:
    - refused:
        action: delete
        reason: NotFound
        code: 404
        message: migrate
