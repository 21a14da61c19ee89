id: case-wq-bucket
title: A shared token bucket limits retries when many keys fail
controller: replicaset
reference: client-go, default rate limiter of controllers
lesson: >-
  The default rate limiter combines per-key exponential backoff with a token bucket that all keys
  share, and uses the longer of the two delays. The bucket holds 100 tokens and refills at 10 tokens
  per second. A single failing key is initially retried within milliseconds. When many keys fail
  together, the first 100 retries empty the bucket, which then limits the whole queue to 10 retries
  per second.
managerFlags: [--kube-api-qps=1000, --kube-api-burst=1000]  # So that only the queue limits retries
objects:
- apiVersion: v1
  kind: ResourceQuota
  metadata: {name: none}
  spec: {hard: {pods: '0'}}
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata: {name: r1}
  spec: &spec
    replicas: 1
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: {containers: [{name: c, image: 'app:1'}]}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r2}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r3}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r4}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r5}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r6}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r7}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r8}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r9}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r10}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r11}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r12}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r13}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r14}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r15}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r16}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r17}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r18}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r19}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r20}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r21}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r22}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r23}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r24}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r25}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r26}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r27}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r28}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r29}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r30}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r31}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r32}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r33}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r34}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r35}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r36}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r37}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r38}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r39}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r40}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r41}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r42}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r43}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r44}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r45}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r46}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r47}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r48}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r49}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r50}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r51}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r52}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r53}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r54}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r55}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r56}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r57}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r58}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r59}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r60}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r61}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r62}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r63}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r64}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r65}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r66}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r67}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r68}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r69}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r70}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r71}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r72}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r73}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r74}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r75}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r76}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r77}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r78}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r79}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r80}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r81}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r82}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r83}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r84}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r85}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r86}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r87}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r88}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r89}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r90}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r91}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r92}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r93}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r94}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r95}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r96}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r97}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r98}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r99}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r100}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r101}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r102}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r103}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r104}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r105}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r106}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r107}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r108}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r109}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r110}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r111}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r112}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r113}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r114}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r115}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r116}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r117}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r118}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r119}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r120}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r121}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r122}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r123}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r124}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r125}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r126}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r127}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r128}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r129}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r130}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r131}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r132}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r133}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r134}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r135}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r136}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r137}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r138}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r139}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r140}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r141}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r142}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r143}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r144}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r145}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r146}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r147}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r148}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r149}, spec: *spec}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r150}, spec: *spec}
until: 60
expect:
# 150 initial syncs, one more after each status update, and a burst of 100 retries
- {within: [0, 1], syncs: {controller: replicaset-controller, failed: true}, atLeast: 250}
- {at: 10, syncs: {controller: replicaset-controller, failed: true}, atMost: 500}
# Per-key backoff alone would retry each key within 160 ms, or about 900 retries per second
- at: 60
  syncs: {controller: replicaset-controller, failed: true, since: 50}
  atLeast: 98
  atMost: 102
- at: 60
  writes: {resource: pods, verb: create, agent: replicaset-controller, code: 403, since: 50}
  atLeast: 98
  atMost: 102
- {always: true, pods: {}, count: 0}
