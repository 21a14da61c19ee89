"""Exercises about Kubernetes objects, which the feedback summarizes."""

from collections import Counter
from copy import deepcopy
from functools import partial
from random import Random
from typing import Any

from kcm_lite.mini.deployment import HASH_LABEL, REVISION, revision, template_of
from kcm_lite.mini.objects import Object, annotation, changed, is_terminating, timestamp
from kcm_lite.mini.pods import has_finished, is_active, is_ready
from kcm_lite.notebook.exercises.mini.cases import Case, random_cases
from kcm_lite.sim.manifests.workloads import workload

NAMES = ["web", "api-v2", "cache", "db-0", "shop-frontend"]
INDEX = "batch.kubernetes.io/job-completion-index"


def _time(random: Random) -> str:
    return timestamp(1_767_225_600 + random.randrange(86_400))


def _stored(random: Random, obj: Object, **metadata: Any) -> Object:
    """Add the fields that the API server sets."""
    metadata |= {"namespace": "default", "uid": f"{random.getrandbits(32):08x}"}
    metadata |= {"creationTimestamp": _time(random), "generation": random.randint(1, 12)}
    metadata["resourceVersion"] = str(random.randint(1, 999))
    return {"status": {}} | changed(obj, "metadata", **metadata)


def _pod(random: Random, name: str, node: int, **status: Any) -> Object:
    pod = {"apiVersion": "v1", "kind": "Pod", "spec": {"nodeName": f"node-{node}"}}
    return _stored(random, pod | {"status": status}, name=name)


@random_cases("old, new")
def check_needs_sync(random: Random, size: int) -> Case:
    """Filter watch events."""
    old = _stored(random, workload("ReplicaSet", random.choice(NAMES), replicas=size))
    meta, deleted = old["metadata"], {"deletionTimestamp": _time(random)}
    new = changed(old, "metadata", resourceVersion=str(int(meta["resourceVersion"]) + size))
    ready = changed(new, "status", readyReplicas=random.randint(1, size))
    bumped = changed(new, "metadata", generation=meta["generation"] + random.randint(1, 3))
    template = workload("ReplicaSet", meta["name"], image=f"app:{size + 1}")["spec"]["template"]
    edits = {"replicas": random.choice([size - 1, size + 1]), "template": template}
    field, value = random.choice([*edits.items(), ("minReadySeconds", size)])
    edited = changed(bumped, "spec", **{field: value})
    replaced = changed(new, "metadata", uid=f"{random.getrandbits(32):08x}")
    terminating = changed(new, "metadata", **deleted)
    late = changed(old, "metadata", **deleted), changed(ready, "metadata", **deleted)
    edited_late = changed(edited, "metadata", **deleted)
    tags = {"team": random.choice(NAMES)}
    extras = {"labels": tags, "annotations": tags, "finalizers": ["example.com/wait"]}
    extra = random.choice(list(extras))
    labeled = changed(new, "metadata", **{extra: extras[extra]})
    any_write = "Every change raises the resourceVersion, so compare the generation instead."
    any_field = "A change to any field of the spec raises the generation."
    events = [
        (None, new, True, "the object was created", "`old` is None for a new object."),
        (late[0], None, True, "a terminating object was removed", "`new` is None after removal."),
        (old, None, True, "the object was removed", "`new` is None after removal."),
        (old, edited, True, f"spec.{field} changed", any_field),
        (old, replaced, True, "another object took the name", "Compare the UIDs as well."),
        (old, terminating, True, "deletion began", "Check whether deletionTimestamp appeared."),
        (old, ready, False, "only the status changed", any_write),
        (old, old, False, "a relist delivered an unchanged object", "Compare fields by value."),
    ]
    # Subtle events come after the simple ones, so that they explain only their own mistakes.
    if size > 5:
        events += [
            (old, labeled, False, f"only the {extra} changed", "Other metadata does not count."),
            (*late, False, "a terminating object's status changed", "Its deletion began earlier."),
        ]
    if size > 12:
        still = "The other rules also apply to a terminating object."
        events += [
            (None, terminating, True, "the first list has a terminating object", still),
            (late[0], edited_late, True, f"a terminating object's spec.{field} changed", still),
            (late[0], replaced, True, "another object took a terminating one's name", still),
        ]
    before, after, expected, text, hint = random.choice(events)
    if size > 18 and before and after and expected:
        after = after | {"status": ready["status"]}
        after = changed(after, "metadata", **{extra: extras[extra]}) if size % 2 else after
        text += f", and the status {f'and the {extra} ' * (size % 2)}changed too"
        hint = "One event can combine several changes, as after a new list. Any one can matter."
    return Case((deepcopy(before), deepcopy(after)), expected, hint, text=text)


def _names(pods: list[Object]) -> str:
    return str([pod["metadata"]["name"] for pod in pods])


def _node(pod: Object) -> str:
    return str(pod["spec"]["nodeName"])


@random_cases("pods, count", _names)
def check_spread_pods(random: Random, size: int) -> Case:
    """Choose the pods to delete. They are deleted concurrently, so their order does not matter."""
    pods, name, nodes = [], random.choice(NAMES), random.randint(2, 2 + size // 8)
    for number in random.sample(range(100), random.randint(1, 3 + size // 2)):
        status = random.choice(["True"] * 9 + ["False", "Unknown", ""])
        conditions = [{"type": "PodScheduled", "status": "True"}]
        conditions.insert(random.randint(0, 1), {"type": "Ready", "status": status})
        fields: Object = {"conditions": conditions} if status else {}
        fields["phase"] = "Running" if status else "Pending"
        pods.append(_pod(random, f"{name}-{number}", random.randint(1, nodes), **fields))
    count = random.randint(0, len(pods))

    def deletion_order(preferred: list[Object]) -> list[Object]:
        order = sorted((pod for pod in pods if not is_ready(pod)), key=lambda p: p not in preferred)
        ready = list(filter(is_ready, pods))
        while ready:
            load = Counter(map(_node, ready))
            order.append(max(ready, key=lambda pod: (load[_node(pod)], pod in preferred)))
            ready.remove(order[-1])
        return order[:count]

    def judge(actual: list[Any]) -> str:
        if len(actual) != count or sum(pod in actual for pod in pods) != count:
            return "return exactly `count` different pods from `pods`."
        skipped = [pod for pod in deletion_order(actual) if pod not in actual]
        if not all(map(is_ready, skipped)):
            return "delete the pods that are not ready first, whichever node they are on."
        return (
            "take each ready pod from a node with the most remaining pods. Count again after "
            "each choice, and leave out the pods that you have already chosen."
        ) * bool(skipped)

    lines = [
        f"- {pod['metadata']['name']} on {_node(pod)}{'' if is_ready(pod) else ', not ready'}"
        for pod in pods
    ]
    text = "\n".join([f"count={count}, with these pods:", *lines])
    return Case((pods, count), deletion_order([]), text=text, judge=judge)


@random_cases("job, pods")
def check_next_indexes(random: Random, size: int) -> Case:
    """Choose the indexes for the next pods of an Indexed Job."""
    completions, parallelism = random.randint(1, 2 + size), random.randint(0, 3 + size // 2)
    spec: Object = {"completions": completions, "parallelism": parallelism}
    job = _stored(random, workload("Job", random.choice(NAMES), completionMode="Indexed", **spec))
    pods, states = [], []
    for number in range(random.randint(0, 1 + size // 2)):
        phase = random.choice(["Pending", "Running", "Succeeded", "Failed"])
        index, deleted = random.randrange(completions), random.random() < 0.25
        pod = _pod(random, f"{job['metadata']['name']}-{index}-{number}", 1, phase=phase)
        pod["metadata"]["annotations"] = {INDEX: str(index)}
        pod["metadata"] |= {"deletionTimestamp": _time(random)} if deleted else {}
        pods.append(pod)
        states.append(f"{index} ({phase}{', terminating' * deleted})")
    active = list(filter(is_active, pods))
    done = [pod for pod in pods if pod["status"]["phase"] == "Succeeded"]
    running = [pod for pod in pods if not has_finished(pod)]
    failed = [pod for pod in pods if pod["status"]["phase"] == "Failed"]

    def lowest(covered: list[Object], slots: int) -> list[int]:
        taken = {annotation(pod, INDEX) for pod in covered}
        return [index for index in range(completions) if index not in taken][:slots]

    slots, covered = max(parallelism - len(active), 0), active + done
    mistakes = {
        "A terminating pod is not active.": lowest(
            running + done, max(parallelism - len(running), 0)
        ),
        "The index of a failed pod needs a new pod.": lowest(covered + failed, slots),
        "An index with a succeeded pod is complete.": lowest(active, slots),
        "A pod that has succeeded completes its index, even if it is terminating.": lowest(
            [pod for pod in covered if not is_terminating(pod)], slots
        ),
        "Skip the indexes that have a pod. The annotation is a string.": lowest([], slots),
        "Active pods count toward spec.parallelism.": lowest(covered, parallelism),
        "Active pods can exceed spec.parallelism.": lowest(covered, parallelism - len(active)),
    }
    hint = "Return the lowest indexes without an active or succeeded pod, up to the parallelism."
    text = f"{completions=}, {parallelism=}, pods by index: {', '.join(states) or 'none'}"
    return Case((job, pods), lowest(covered, slots), hint, mistakes, text)


def _template(obj: Object) -> str:
    template = obj["spec"]["template"]
    image, labels = template["spec"]["containers"][0]["image"], template["metadata"]["labels"]
    others = template["metadata"] | template["spec"]
    others = {name: value for name, value in others.items() if name not in ("labels", "containers")}
    text = f"a {obj['kind']} with image {image} and pod labels {labels}"
    return f"{text}, and {others}" if others else text


def _vary(random: Random, template: Object, tag: int) -> None:
    """Give a template some optional fields, which a rollback must restore or remove."""
    for section, name, value in (
        ("metadata", "annotations", {"config": f"v{tag}"}),
        ("metadata", "labels", template["metadata"]["labels"] | {"track": "canary"}),
        ("spec", "volumes", [{"name": f"data-{tag}", "emptyDir": {}}]),
        ("spec", "serviceAccountName", f"app-{tag}"),
    ):
        if random.random() < 0.3:
            template[section][name] = value


@random_cases("deployment, replica_sets", _template)
def check_undo(random: Random, size: int) -> Case:
    """Roll a Deployment back to its previous revision."""
    name, sets = random.choice(NAMES), []
    numbers = random.sample(range(1, 4 + size), random.randint(0, 2 + size // 6))
    stuck = size > 10 and random.random() < 0.5
    for number, tag in zip(numbers, random.sample(range(100), len(numbers)), strict=True):
        image = f"app:{tag % 2 if size > 20 else tag}"  # a revision need not change the image
        rs, digest = workload("ReplicaSet", name, image=image), f"{random.getrandbits(40):x}"
        replicas = random.choice([0, 1, size]) if stuck else size * (number == max(numbers))
        rs["spec"]["replicas"], rs["status"] = replicas, {"replicas": replicas}
        rs["spec"]["template"]["metadata"]["labels"] |= {"release": f"r{tag}", HASH_LABEL: digest}
        rs["spec"]["selector"]["matchLabels"][HASH_LABEL] = digest
        if size > 5:
            _vary(random, rs["spec"]["template"], tag)
        sets.append(
            _stored(random, rs, name=f"{name}-{digest}", annotations={REVISION: str(number)})
        )
    settings: Object = {"replicas": size, "minReadySeconds": random.randint(1, 30)}
    deployment = _stored(random, workload("Deployment", name, **settings))
    ordered = sorted(sets, key=revision)
    if sets:
        deployment["spec"]["template"] = deepcopy(template_of(ordered[-1]))
        deployment["metadata"]["annotations"] = {REVISION: str(max(numbers))}
    lines = [
        f"- revision {revision(rs)}, replicas {rs['spec']['replicas']}: {_template(rs)}"
        for rs in sets
    ]
    text = "\n".join([f"`replica_sets` has length {len(sets)}", *lines])
    if len(sets) < 2:
        hint = "raise LookupError if there are fewer than two ReplicaSets."
        return Case((deployment, sets), LookupError("no previous revision"), hint, text=text)

    def undo(order: list[Object]) -> Object:
        return changed(deployment, "spec", template=template_of(order[-2]))

    as_strings = sorted(sets, key=lambda rs: str(revision(rs)))
    by_age = sorted(sets, key=lambda rs: rs["metadata"]["creationTimestamp"])
    with_hash = changed(deployment, "spec", template=ordered[-2]["spec"]["template"])
    by_revision = "Sort by revision, because neither list order nor creation order reflects it."
    previous = template_of(ordered[-2])
    empty = [rs for rs in ordered if not rs["spec"]["replicas"]]
    mistakes: dict[str, Any] = {
        f"Remove the {HASH_LABEL} label from the template.": with_hash,
        "Compare revisions as numbers, because '9' > '10' as strings.": undo(as_strings),
        by_revision: undo(by_age),
        f"{by_revision} The highest revision is the current one.": undo(sets),
        "Choose by revision alone. In a stuck rollout, the previous ReplicaSet still has pods, and "
        "the current one may have none.": undo([*(empty or ordered), ordered[-1]]),
        "Replace spec.template, and leave the rest of the Deployment as it is.": lambda got: (
            got["spec"]["template"] == previous
        ),
    }
    hint = (
        "Use the second-highest revision; revisions can have gaps. Replace the whole template, "
        "without its hash label, and nothing else."
    )
    outcome = partial(_outcome_of_undo, ordered)
    return Case((deployment, sets), undo(ordered), hint, mistakes, text, outcome=outcome)


def _outcome_of_undo(ordered: list[Object], result: Object) -> str:
    if result.get("kind") != "Deployment":
        return "the result is not a Deployment."
    spec = result.get("spec")
    template = spec.get("template") if isinstance(spec, dict) else None
    if template == template_of(ordered[-2]):
        return "the result has the right template, but it differs elsewhere."
    for rs in ordered:
        if template in (template_of(rs), rs["spec"]["template"]):
            if rs is ordered[-2]:
                return "the result has the right template, but with one label too many."
            return (
                f"the result has the template of revision {revision(rs)}, but the previous "
                f"revision is {revision(ordered[-2])}."
            )
    return "the result's template is not that of any revision."
