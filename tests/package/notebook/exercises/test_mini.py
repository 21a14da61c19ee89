"""The checkers of the first part accept correct answers, and diagnose plausible mistakes."""

import asyncio
import importlib
import subprocess
import sys
from contextlib import closing

import pytest

from kcm_lite.mini.client import RateLimitedClient
from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.notebook import workload
from kcm_lite.notebook.answers import evaluate
from kcm_lite.notebook.exercises.mini import values
from kcm_lite.notebook.package import loading
from kcm_lite.sim import Sandbox
from kcm_lite.sim import sandbox as sandboxes
from kcm_lite.workbook.cells import read_cells
from kcm_lite.workbook.modules import assemble
from tests.support.small_chapters import edition
from tests.support.trials import evenly_spaced

MODULES = "objects client controller leaderelection ownership pods job deployment options manager"

SOLUTIONS = {
    "needs_sync": """
def answer(old, new):
    if old is None or new is None:
        return True
    a, b = old["metadata"], new["metadata"]
    began = is_terminating(new) and not is_terminating(old)
    return a["uid"] != b["uid"] or a["generation"] != b["generation"] or began
""",
    "release_lease": """
async def answer(client):
    with ignoring("NotFound"):
        lease = await client.get("Lease", "kube-system/kube-controller-manager")
        if lease["spec"].get("holderIdentity") == client.connection.identity:
            await client.update(changed(lease, "spec", holderIdentity=""))
""",
    "select_controllers": """
def answer(value, known):
    entries = value.split(",")
    if unknown := [e for e in entries if e != "*" and e.removeprefix("-") not in known]:
        raise ValueError(f"unknown: {unknown}")
    first = {e.removeprefix("-"): e in known for e in reversed(entries)}
    return [n for n in known if first.get(n, "*" in entries)]
""",
    "throttle_time": """
def answer(requests, qps, burst, idle):
    return max(0, (requests - min(burst, idle * qps)) / qps)
""",
    "rejected_requests": """
def answer(missing, room):
    remaining, batch = min(missing, 500), 1
    while remaining > 0:
        batch = min(batch, remaining)
        if batch > room:
            return batch - room
        remaining, room, batch = remaining - batch, room - batch, 2 * batch
    return 0
""",
    "spread_pods": """
def answer(pods, count):
    left, chosen = list(pods), []
    for _ in range(count):
        nodes = [p["spec"]["nodeName"] for p in left]
        pod = min(left, key=lambda p: (is_ready(p), -nodes.count(p["spec"]["nodeName"])))
        left.remove(pod)
        chosen.append(pod)
    return chosen
""",
    "time_to_fail": """
def answer(limit, seconds):
    return (limit + 1) * seconds + sum(job_backoff(n + 1) for n in range(limit))
""",
    "next_indexes": """
def answer(job, pods):
    active = [p for p in pods if is_active(p)]
    done = [p for p in pods if p["status"]["phase"] == "Succeeded"]
    taken = {annotation(p, "batch.kubernetes.io/job-completion-index") for p in active + done}
    free = [i for i in range(job["spec"]["completions"]) if i not in taken]
    return free[: max(0, job["spec"]["parallelism"] - len(active))]
""",
    "undo": """
def answer(deployment, sets):
    if len(sets) < 2:
        raise LookupError("no previous revision")
    rs = sorted(sets, key=revision)[-2]
    return changed(deployment, "spec", template=template_of(rs))
""",
    "scale_proportionally": """
def answer(sizes, total):
    new = [n * total // sum(sizes) for n in sizes]
    order = sorted(range(len(sizes)), key=lambda i: -(sizes[i] * total % sum(sizes)))
    for i in order[: total - sum(new)]:
        new[i] += 1
    return new
""",
    "named_pods": """
async def answer(controller, key):
    rs = controller.cache.get(key)
    if rs is None or is_terminating(rs):
        return
    names = [f"{rs['metadata']['name']}-{i}" for i in range(rs["spec"]["replicas"])]
    pods = {p["metadata"]["name"]: p for p in await claim(controller, rs, "Pod")}
    for name in [n for n in names if n not in pods]:
        with ignoring("AlreadyExists"):
            await controller.client.create("Pod", changed(new_pod(rs), "metadata", name=name))
    for name in [n for n in pods if n not in names or has_finished(pods[n])]:
        with ignoring("NotFound"):
            await controller.client.delete(pods[name])
""",
    "cache_is_current": """
def answer(written, observed):
    return all(int(observed.get(k, 0)) >= int(v) for k, v in written.items())
""",
    "ttl_controller": """
async def sync(controller, key):
    job = controller.cache.get(key)
    if job is None:
        return
    ttl, now = job["spec"].get("ttlSecondsAfterFinished"), controller.client.now()
    final = condition(job, "Complete") or condition(job, "Failed")
    if ttl is None or not final:
        return
    left = parse_time(final["lastTransitionTime"]) + ttl - now
    if left > 0:
        return controller.queue.add_after(key, left)
    with ignoring("NotFound"):
        live = await controller.client.get("Job", key)
        if live["spec"].get("ttlSecondsAfterFinished") == ttl:
            await controller.client.delete(job)

CONTROLLERS["ttl"] = lambda client, informers: Controller(client, informers, "Job", sync)
answer = run
""",
    "website_service": """
async def answer(controller, key):
    site = controller.cache.get(key)
    if site is None or is_terminating(site):
        return
    service = {"kind": "Service", "metadata": child_metadata(site)}
    if "port" in site["spec"]:
        ports = [{"port": site["spec"]["port"], "targetPort": 80}]
        spec = {"selector": pod_metadata(site)["labels"], "ports": ports}
        await ensure(controller, service | {"spec": spec})
    elif actual := find_actual(controller, service):
        with ignoring("NotFound"):
            await controller.client.delete(actual)
""",
}

REQUEUE = "controller.queue.add_after(key, left)"
UPDATE = 'client.update(changed(lease, "spec", holderIdentity=""))'
SERVICES = 'controller.informers["Service"].cache'
EXPIRY = 'parse_time(final["lastTransitionTime"])'
HOLDS = 'lease["spec"].get("holderIdentity") == client.connection.identity'
GENERATION = 'a["generation"] != b["generation"]'
FIRST = 'first.get(n, "*" in entries)'
PREVIOUS = "sorted(sets, key=revision)[-2]"
CLAIM = 'await claim(controller, rs, "Pod")'
ALL_PODS = 'controller.informers["Pod"].cache.values()'
NEARBY = f'[p for p in {ALL_PODS} if p["metadata"]["namespace"] == rs["metadata"]["namespace"]'
SURPLUS = "[n for n in pods if n not in names or has_finished(pods[n])]"
FINAL = 'condition(job, "Complete") or condition(job, "Failed")'
CONDITIONS = 'job["status"].get("conditions", [{}])'
UNCHANGED = 'live["spec"].get("ttlSecondsAfterFinished") == ttl'
DELETE = "await controller.client.delete(job)"
RECHECK = f"""live = await controller.client.get("Job", key)
        if {UNCHANGED}:
            {DELETE}"""
SEND_DELETE = 'await controller.client.send("DELETE", path_of("Job", key)'
SAME = '"preconditions": {f: job["metadata"][f] for f in ("uid", "resourceVersion")}'


def hiding(errors):
    return f'with __import__("contextlib").suppress({errors})'


# Each variant replaces some text of the solution. One without a diagnosis is also correct.
VARIANTS = {
    "needs_sync": [
        ('a["generation"] != b["generation"]', 'old["spec"] != new["spec"]', None),
        (GENERATION, GENERATION.replace("!=", "<"), None),
        (GENERATION, 'old["spec"]["replicas"] != new["spec"]["replicas"]', "any field"),
        (
            GENERATION,
            'any(old["spec"][f] != new["spec"][f] for f in ("replicas", "template"))',
            "any field",
        ),
        (GENERATION, 'a["generation"] + 1 == b["generation"]', "any field"),
        ("    a, b", '    if old["status"] != new["status"]: return False\n    a, b', "combine"),
        ("    a, b", "    if is_terminating(old): return False\n    a, b", "also apply"),
        (" or began", ' or began or a.get("finalizers") != b.get("finalizers")', "Other metadata"),
        ('"uid"', '"creationTimestamp"', "UIDs"),
        ('a["uid"] != b["uid"] or ', "", "UIDs"),
        (" or began", "", "deletionTimestamp"),
        (" and not is_terminating(old)", "", "began earlier"),
        ('"generation"', '"resourceVersion"', "Every change raises"),
        (" or new is None", "", "`new` is None"),
        ("return True", "return new", "True or False"),
        ('a["uid"]', 'a.pop("uid")', "modified its argument `old`"),
    ],
    "release_lease": [
        (UPDATE, UPDATE.replace('""', '"", leaseDurationSeconds=1'), "leaseDurationSeconds"),
        (
            f"await {UPDATE}",
            'lease["spec"]["holderIdentity"] = ""; await client.update(lease)',
            None,
        ),
        (
            f"await {UPDATE}",
            f"try: await {UPDATE}\n"
            "            except APIError as error:\n"
            '                if error.reason != "Conflict": raise\n'
            "                await answer(client)",
            None,
        ),
        (UPDATE, 'client.update(lease | {"spec": {"holderIdentity": ""}})', "rest of the spec"),
        ('Identity=""', "Identity=None", "set spec.holderIdentity"),
        ('with ignoring("NotFound")', hiding("Exception"), "hid the InternalError"),
        ('with ignoring("NotFound")', hiding("APIError"), "hid the InternalError"),
        ('with ignoring("NotFound")', hiding("OSError") + ', ignoring("NotFound")', "hid the Conn"),
        ('"NotFound")', '"NotFound"), ignoring("Conflict")', "hid the Conflict"),
        (f"await {UPDATE}", f"{hiding('APIError')}: await {UPDATE}", "hid the InternalError"),
        ('Identity") ==', 'Identity", "?") in', "only if"),
        (HOLDS, 'client.connection.identity in lease["spec"].get("holderIdentity", "")', "only if"),
        ('.get("holderIdentity")', '["holderIdentity"]', "can lack"),
        ("== client.connection.identity", "", "only if"),
        ("client.connection.identity", '"user"', "set spec.holderIdentity"),
        ('"NotFound"', '"Conflict"', "missing Lease"),
        (UPDATE, "client.delete(lease)", "do not delete"),
        (
            UPDATE,
            'client.send("PATCH", path_of("Lease", key_of(lease)), '
            '{"spec": {"holderIdentity": ""}})',
            "overwrote",
        ),
    ],
    "select_controllers": [
        ("{unknown}", "{[e.lstrip('-') for e in unknown]}; choose from {known}", None),
        ("{unknown}", "{unknown[0]}", "every unknown entry"),
        ('raise ValueError(f"unknown: {unknown}")', "pass", "raise a ValueError"),
        ("{unknown}", "{unknown}; did you mean {[n for n in known if n + 's' in unknown]}?", None),
        ("{unknown}", "{value}", "which is valid"),
        ("{unknown}", "{entries}; choose from {known}", "which is valid"),
        ('removeprefix("-")', 'replace("-", "")', "leading '-'"),
        ('removeprefix("-") not in known', 'removeprefix("-") not in str(known)', "ValueError"),
        (FIRST, 'f"-{n}" not in entries and (n in entries or "*" in entries)', "enables job"),
        (FIRST, 'n in entries or ("*" in entries and f"-{n}" not in entries)', "earlier '-name'"),
        ("reversed(entries)", "entries", "A later entry"),
        (FIRST, 'n in entries or "*" in entries', "disables"),
        (FIRST, 'next((e[0] != "-" for e in entries if e in (n, f"-{n}", "*")), False)', "only to"),
        ('"*" in entries)', "True)", "Without '*'"),
        ('"*" in entries)', 'entries[0] == "*")', "'*' enables"),
        ("n in known if", "n in sorted(known) if", "order of `known`"),
        ('"*" in entries)', '"*" in entries or n in value)', "whole names"),
    ],
    "throttle_time": [
        (
            "(requests - min(burst, idle * qps)) / qps",
            "requests / qps - min(burst / qps, idle)",
            None,
        ),
        ("min(burst, idle * qps)", "idle * qps", "at most `burst`"),
        ("min(burst, idle * qps)", "burst", "not full"),
        ("idle * qps", "int(idle * qps)", "fractions"),
        ("max(0,", "max(-1e9,", "delay is 0"),
        ("(requests -", "(requests - 1 -", "first one"),
    ],
    "rejected_requests": [
        ("batch > room", "batch >= room + 1", None),
        ("min(missing, 500)", "missing", "at most 500"),
        ("return batch - room", "return remaining - room", "stops after"),
        ("return batch - room", "return batch", "fit in the quota"),
        ("min(missing, 500)", "min(missing, 501)", "at most 500"),
        ("return batch - room", "return 1", "concurrently"),
        ("min(batch, remaining)", "batch", "still missing"),
    ],
    "spread_pods": [
        ("min(left,", "min(left[::-1],", None),
        ("return chosen", "return chosen[::-1]", None),
        ("is_ready(p), ", "0, ", "not ready first"),
        ("is_ready(p), ", 'p["status"]["phase"] == "Running", ', "not ready first"),
        ("is_ready(p), ", 'condition(p, "Ready").get("status", "False") != "False", ', "not ready"),
        (
            "is_ready(p), ",
            'any(c["status"] == "True" for c in p["status"].get("conditions", [])), ',
            "not ready first",
        ),
        ("for p in left]", "for p in pods]", "Count again"),
        ("list(pods)", "pods", "modified its argument `pods`"),
        ("left.remove(pod)", "pass", "different pods"),
        ("append(pod)", "append(key_of(pod))", "different pods"),
    ],
    "time_to_fail": [
        ("job_backoff(n + 1)", "min(600, 10.0 * 2**n)", None),
        ("job_backoff(n + 1)", "10 * 2**n", "capped"),
        ("range(limit)", "range(limit + 1)", "No backoff follows"),
        ("    return", "    limit -= 1\n    return", "exceed backoffLimit"),
    ],
    "next_indexes": [
        ("is_active(p)", "not (has_finished(p) or is_terminating(p))", None),
        ("is_active(p)", "not has_finished(p)", "terminating"),
        ('== "Succeeded"', '== "Succeeded" and not is_terminating(p)', "even if it is terminating"),
        ("active + done", "active", "succeeded pod is complete"),
        ('== "Succeeded"', 'in ("Succeeded", "Failed")', "failed pod"),
        (" - len(active)", "", "count toward"),
        ("max(0,", "max(-99,", "can exceed"),
        ("i not in taken", "str(i) not in taken", "string"),
    ],
    "undo": [
        ("len(sets) < 2", "False", None),  # an IndexError is a LookupError
        ("key=revision", "key=lambda rs: str(revision(rs))", "as numbers"),
        ("key=revision", 'key=lambda rs: rs["metadata"]["creationTimestamp"]', "Sort by revision"),
        ("sorted(sets, key=revision)", "sets", "Sort by revision"),
        ("[-2]", "[0]", "Use the second-highest revision"),  # it is sorted, so no guess fits
        ("[-2]", "[-1]", "but the previous revision is"),
        ("[-2]", "[1]", "Use the second-highest revision"),
        ('changed(deployment, "spec", template=template_of(rs))', "rs", "not a Deployment"),
        (
            PREVIOUS,
            "max((s for s in sets if revision(s) < revision(deployment)), key=revision)",
            None,
        ),
        (PREVIOUS, 'max((s for s in sets if not s["spec"]["replicas"]), key=revision)', "stuck"),
        (
            "template_of(rs)",
            '{"metadata": {"labels": template_of(rs)["metadata"]["labels"]}, '
            '"spec": {"containers": template_of(rs)["spec"]["containers"]}}',
            "whole template",
        ),
        (
            "template_of(rs)",
            '{k: v | template_of(rs)[k] for k, v in deployment["spec"]["template"].items()}',
            "whole template",
        ),
        ("template_of(rs)", 'template_of(rs), replicas=rs["spec"]["replicas"]', "leave the rest"),
        ("template_of(rs)", 'rs["spec"]["template"]', "pod-template-hash"),
        ('raise LookupError("no previous revision")', "return deployment", "raise LookupError"),
        (
            "sorted(sets, key=revision)[-2]",
            "{revision(s): s for s in sets}[revision(deployment) - 1]",
            "gaps",
        ),
        (
            "    return",
            '    del rs["spec"]["template"]["metadata"]["labels"][HASH_LABEL]\n    return',
            "modified",
        ),
    ],
    "scale_proportionally": [
        ("-(sizes[i] * total % sum(sizes))", "not sizes[i] * total % sum(sizes)", None),
        ("new[i] += 1", "pass", "sum to"),
        ("new[i] += 1", "new[0] += 1", "exact share"),
        ("return new", "return [n * total / sum(sizes) for n in sizes]", "whole number"),
    ],
    "named_pods": [
        ("[n for n in names if n not in pods]", "names", None),
        ("if n not in pods]", "if n not in pods or not is_active(pods[n])]", None),
        (
            "    for name in [n for n in names",
            "    for name in [n for n in names if n in pods and has_finished(pods[n])]:\n"
            '        with ignoring("NotFound"), ignoring("Conflict"):\n'
            "            await controller.client.delete(pods.pop(name))\n"
            "    for name in [n for n in names",
            None,
        ),
        ('"AlreadyExists"', '"Other"', 'ignoring("AlreadyExists")'),
        ('"NotFound"', '"Other"', 'ignoring("NotFound")'),
        (", name=name", "", "Set metadata.name"),
        ("name=name", "name=name, ownerReferences=[]", "owner reference"),
        ("-{i}", "-{i + 1}", "your sync created"),
        ("[n for n in names if n not in pods]", "names[len(pods):]", "missing"),
        (SURPLUS, "[]", "surplus pods remain"),
        ("n not in names or", "n in sorted(pods)[len(names):] or", "which is desired"),
        (SURPLUS, f"[n for n in {SURPLUS} if not is_terminating(pods[n])]", None),
        ("n not in names or", 'int(n.rpartition("-")[2]) >= len(names) or', None),
        ("has_finished(pods[n])", "not is_active(pods[n])", None),
        ('"NotFound")', '"NotFound"), ignoring("Conflict")', None),
        (" or has_finished(pods[n])", "", "not replaced"),
        ("has_finished(pods[n])", 'pods[n]["status"]["phase"] == "Failed"', "not replaced"),
        ("has_finished(pods[n])", "not is_ready(pods[n])", "has not finished"),
        (" or is_terminating(rs)", "", "is terminating"),
        (
            " or is_terminating(rs):\n        return",
            ':\n        return\n    if is_terminating(rs): rs = changed(rs, "spec", replicas=0)',
            "is terminating",
        ),
        ('with ignoring("AlreadyExists")', hiding("APIError"), "only the errors that you expect"),
        (CLAIM, 'children(controller, "Pod", key)', "a Job with the same name"),
        (CLAIM, ALL_PODS, "selector does not match"),
        (CLAIM, f"[p for p in {ALL_PODS} if selects(rs, p)]", "a Job with the same name"),
        (CLAIM, f"[p for p in {ALL_PODS} if is_owned_by(p, rs)]", "Adopt orphans"),
        (
            CLAIM,
            f'{NEARBY} and selects(rs, p) and controller_of(p).get("kind") != "Job"]',
            "checks the owner's UID",
        ),
        (
            CLAIM,
            f"{NEARBY} and selects(rs, p) and (is_owned_by(p, rs) or not controller_of(p))]",
            "Adopt orphans",
        ),
        ("cache.get(key)", "cache[key]", "KeyError"),
        ("    names =", "    controller.queue.add(key)\n    names =", "busy loop"),
        ("    names =", '    rs["spec"]["x"] = 1\n    names =', "modified the cached"),
    ],
    "cache_is_current": [
        ("int(observed.get(k, 0))", "k in observed and int(observed[k])", None),
        ("int(observed.get(k, 0)) >= int(v)", 'observed.get(k, "") >= v', "as numbers"),
        ("get(k, 0)", "get(k, v)", "missing from"),
        (">=", "==", "or a later one"),
        (">=", ">", "at that resourceVersion"),
        ("all(", "any(", "Every written kind"),
    ],
    "ttl_controller": [
        ("key, left)", "key, min(left + 1, 3600))", None),
        (
            UNCHANGED,
            'live["metadata"]["resourceVersion"] == job["metadata"]["resourceVersion"]',
            None,
        ),
        (RECHECK, f'{SEND_DELETE}, {{{SAME}, "propagationPolicy": "Background"}})', None),
        (RECHECK, f'{SEND_DELETE}, {{{SAME}, "propagationPolicy": "Foreground"}})', None),
        (RECHECK, f"{SEND_DELETE}, {{{SAME}}})", "its pod remains"),
        (DELETE, f"{SEND_DELETE})", "its pod remains"),
        (RECHECK, DELETE, "cache was stale"),
        (RECHECK, f"await asyncio.sleep(1); key in controller.cache and {DELETE}", "was stale"),
        (UNCHANGED, '"ttlSecondsAfterFinished" in live["spec"]', "cache was stale"),
        (UNCHANGED, UNCHANGED.replace('")', '", ttl)'), "cache was stale"),
        ("delete(job)", "delete(live)", "same name"),
        ('with ignoring("NotFound")', hiding("APIError"), "only the errors that you expect"),
        ('"Failed"', '"FailureTarget"', "only FailureTarget"),
        (FINAL, f"{CONDITIONS}[0]", "by its type"),
        (FINAL, f"{CONDITIONS}[-1]", "by its type"),
        (EXPIRY, EXPIRY.replace("final", f"{CONDITIONS}[0]"), "need not be the first"),
        ("key, left)", "key, min(left, 5))", "polling"),
        ("key, left)", "key, min(left, 60))", "polling"),
        ("not final:\n        return", f"not final:\n        return {REQUEUE[:-5]}30)", "polling"),
        ("    ttl, now", '    job = await controller.client.get("Job", key)\n    ttl, now', None),
        ('["ttl"]', '["ttl-after-finished"]', None),
        ('["ttl"]', '["cleanup"]', 'no "ttl-after-finished" entry'),
        ('Controller(client, informers, "Job", sync)', "None", "returns a Controller"),
        ("ttl is None", "not ttl", "TTL of 0"),
        (' or condition(job, "Failed")', "", "Failed condition"),
        ('Finished")', 'Finished", 0)', "no TTL"),
        (EXPIRY, 'parse_time(job["status"]["startTime"])', "too early"),
        (EXPIRY, "vars(controller).setdefault(key, now)", "restart"),
        (f"{EXPIRY} + ttl", f"vars(controller).setdefault(key, {EXPIRY} + ttl)", "TTL can change"),
        (
            " or not final:",
            ' or not (final := final or {"lastTransitionTime": timestamp(0)}):',
            "Keep a Job until",
        ),
        (REQUEUE, "None", "add_after"),
        ("await controller.client.delete(job)", "pass", "not deleted"),
        ("key, left)", "key, left + 5)", "too late"),
        (REQUEUE, "controller.queue.add(key)", "busy loop"),
        ("key, left)", "key, 1)", "busy loop"),
        (f"return {REQUEUE}", "await asyncio.sleep(left)", "blocks a worker"),
        (f"return {REQUEUE}", "while True: await asyncio.sleep(0)", "busy loop"),
        (
            f"return {REQUEUE}",
            'await controller.client.get("Job", key); '
            "return controller.queue.add_after(key, min(left, 30))",
            "polling",
        ),
    ],
    "website_service": [
        ('with ignoring("NotFound")', "if True", None),
        (" or is_terminating(site)", "", "terminating"),
        ("site is None or ", "", "TypeError"),
        ("child_metadata(site)", 'child_metadata(site) | {"ownerReferences": []}', "does not own"),
        ("find_actual(controller, service)", "None", "still exists"),
        ("find_actual(controller, service)", f"{SERVICES}.get(key)", "Check the owner"),
        ("await ensure", f"key in {SERVICES} or await ensure", "should be"),
        ('"targetPort": 80', '"name": "web"', "should be"),
        ('pod_metadata(site)["labels"]', '{"app": "web"}', "selector"),
        (
            "    service =",
            '    await controller.client.get("Website", key)\n    service =',
            "sent GET",
        ),
    ],
}


def names_in(root, *more):
    modules = [importlib.import_module(f"{root}.{name}") for name in [*MODULES.split(), *more]]
    names = {name: value for module in modules for name, value in vars(module).items()}
    return names | {"CONTROLLERS": dict(names["CONTROLLERS"])}


@pytest.fixture(scope="module")
def copied_package(tmp_path_factory):
    """Like the reader's package, a copy has its own classes.

    It has the released operator, because stored copies of page 8 have the exercise website_service.
    """
    folder = tmp_path_factory.mktemp("reader")
    (folder / "copied_manager").mkdir()
    cells = [cell for cell in read_cells() if cell.chapter < 8]
    cells += [cell for cell in edition("ad94f52").cells if cell.chapter == 8]
    for name, module in assemble(cells).items():
        (folder / "copied_manager" / f"{name}.py").write_text(module.source(), encoding="utf-8")
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(folder)
        yield "copied_manager"


@pytest.fixture
def grade(copied_package, monkeypatch):
    def grade(name, source):
        names = names_in(copied_package, "desired", "website")
        monkeypatch.setattr(loading, "current", names)
        namespace, before = dict(names), set(sandboxes._open)
        exec(source, namespace)
        feedback = evaluate(f"mini.{name}", namespace["answer"])
        assert set(sandboxes._open) == before
        return feedback

    return grade


@pytest.mark.slow
@pytest.mark.parametrize("name", SOLUTIONS)
def test_the_solution_passes(grade, name):
    feedback = grade(name, SOLUTIONS[name])
    assert feedback.passed, feedback.message + feedback.traceback


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "old", "new", "diagnosis"),
    [(name, *variant) for name in SOLUTIONS for variant in evenly_spaced(VARIANTS[name], usual=4)],
)
def test_a_variant_passes_or_gets_its_diagnosis(grade, name, old, new, diagnosis):
    assert old in SOLUTIONS[name]
    feedback = grade(name, SOLUTIONS[name].replace(old, new))
    assert feedback.passed == (diagnosis is None), feedback.message + feedback.traceback
    assert (diagnosis or "") in feedback.message.splitlines()[0], feedback.message


def with_body(name, body):
    prefix = "async " if "async def" in SOLUTIONS[name] else ""
    return f"{SOLUTIONS[name]}\n{prefix}def answer(*args):\n    {body}"


@pytest.mark.slow
@pytest.mark.parametrize("name", evenly_spaced(SOLUTIONS, usual=4))
def test_starters_errors_and_constants_fail(grade, name):
    assert grade(name, with_body(name, "raise NotImplementedError")).message.startswith("replace")
    feedback = grade(name, with_body(name, "int('many')"))
    assert not feedback.passed and "ValueError" in feedback.traceback
    for value in [
        "None",
        "True",
        "False",
        "0",
        "10**400",
        "float('nan')",
        "[]",
        "[None]",
        "{}",
        "'text'",
        "args[0]",
    ]:
        feedback = grade(name, with_body(name, f"return {value}"))
        assert not feedback.passed and not feedback.traceback, (value, feedback)


def test_the_feedback_shows_a_small_case(grade):
    source = SOLUTIONS["time_to_fail"].replace("range(limit)", "range(limit + 1)")
    _, case, expected, actual = grade("time_to_fail", source).message.splitlines()
    assert case.startswith(("Case: backoff_limit=0,", "Case: backoff_limit=1,"))
    assert int(expected.removeprefix("Expected: ")) < int(actual.removeprefix("Actual: "))


def test_a_wrong_use_of_async_is_diagnosed(grade):
    assert "without `async`" in grade("undo", "async def answer(*args): ...").message
    assert "`async def`" in grade("named_pods", "def answer(*args): ...").message


@pytest.mark.parametrize("name", ["release_lease", "named_pods"])
def test_the_shipped_package_is_used_only_if_the_reader_has_none(name, monkeypatch):
    namespace = names_in("kcm_lite.mini")
    exec(SOLUTIONS[name], namespace)
    monkeypatch.setattr(loading, "current", {})
    assert evaluate(f"mini.{name}", namespace["answer"]).passed
    monkeypatch.setattr(loading, "current", {"log": None})
    assert "does not define" in evaluate(f"mini.{name}", namespace["answer"]).message


@pytest.mark.slow
def test_the_checkers_need_no_library_that_a_browser_lacks():
    code = (
        "import sys, kcm_lite.notebook.exercises.mini\n"
        "assert not {'plotly', 'pandas', 'aiohttp'} & set(sys.modules)"
    )
    subprocess.run([sys.executable, "-c", code], check=True)


@pytest.mark.parametrize("requests", [1, 7, 40])
@pytest.mark.parametrize(("qps", "burst", "idle"), [(20, 30, 0), (2, 5, 60), (0.5, 9, 3.25)])
def test_the_throttle_time_is_that_of_the_real_client(requests, qps, burst, idle):
    async def measure(connection):
        sent, now = [], asyncio.get_running_loop().time

        async def request(*args):
            sent.append(now())
            return {}

        connection.request = request
        client = RateLimitedClient(connection, qps, burst)
        for _ in range(burst):
            await client.send("GET", "/")
        await asyncio.sleep(idle)
        start = now()
        await asyncio.gather(*(client.send("GET", "/") for _ in range(requests)))
        return max(sent) - start

    with closing(Sandbox()) as sandbox:
        expected = values.throttle_time(requests, qps, min(burst, idle * qps))
        assert sandbox.call(measure) == pytest.approx(expected, abs=1e-6)


@pytest.mark.parametrize(
    ("missing", "room"), [(5, 0), (5, 5), (6, 4), (20, 7), (20, 9), (600, 300)]
)
def test_the_rejected_requests_are_those_of_the_real_controller(missing, room):
    quota = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "pods"}}
    flags = "--leader-elect=false", "--kube-api-burst=1000"
    with closing(Sandbox(nodes=0).start(run, new_config(*flags))) as sandbox:
        sandbox.apply(quota | {"spec": {"hard": {"pods": str(room)}}})
        sandbox.run_for(1)
        sandbox.apply(workload("ReplicaSet", "web", replicas=missing))
        sandbox.run_for(0.3)
        end = min((time for time, _, text in sandbox.log if "failed" in text), default=sandbox.now)
        rejected = sum(r.code == 403 and r.time <= end for r in sandbox.requests)
    assert rejected == values.rejected_requests(missing, room)


def test_only_one_hyphen_disables_a_controller(grade):
    source = SOLUTIONS["select_controllers"].replace("removeprefix", "lstrip")
    assert "only one leading" in grade("select_controllers", source).message


def test_a_fraction_is_a_number(grade):
    source = SOLUTIONS["throttle_time"].replace("return max", "return Fraction(max").rstrip()
    assert grade("throttle_time", f"from fractions import Fraction\n{source})").passed


@pytest.mark.slow
def test_a_hard_coded_namespace_is_named(grade):
    pod = 'changed(new_pod(rs), "metadata", namespace="default")'
    message = grade("named_pods", SOLUTIONS["named_pods"].replace("new_pod(rs)", pod)).message
    assert "Use the ReplicaSet's namespace" in message and "tightened" not in message
