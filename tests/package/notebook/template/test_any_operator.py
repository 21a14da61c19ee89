"""The project's tests for any operator find ordinary bugs, and accept correct operators."""

import os
import re
import shutil
import subprocess
import sys
import textwrap
from pathlib import Path
from unittest.mock import patch

import pytest
import yaml

from kcm_lite.notebook.downloads import library, project
from kcm_lite.workbook.cells import read_cells
from tests.package.mini.workloads import crd
from tests.support import guides
from tests.support.project import unpack
from tests.support.trials import marked, trials

pytestmark = pytest.mark.slow

CODE = "my_manager/website.py"
CRD = "manifests/1-crd.yaml"
RBAC = "manifests/2-rbac.yaml"
DEPLOYMENT = "manifests/3-deployment.yaml"


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    scratch = tmp_path_factory.mktemp("download")
    with patch.object(library, "build", bytes):
        return unpack(project.build(read_cells(), scratch), scratch)


@pytest.fixture
def folder(original, tmp_path):
    return shutil.copytree(original, tmp_path / "project")


def edit(folder, name, old, new):
    """Replace some text in a file. If there is no old text, append the new one."""
    path = folder / name
    text = path.read_text() if path.exists() else ""
    assert old in text
    path.write_text(text.replace(old, new) if old else f"{text}\n{new}\n")


def run_tests(folder, selection, file="tests/test_operator.py"):
    command = [sys.executable, "-m", "pytest", file, "-k", selection]
    env = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST")}
    result = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True)
    return result.returncode, result.stdout + result.stderr


def in_sync(*lines):
    last = "    await ensure(controller, new_deployment(website))\n"
    return CODE, last, last + "".join(f"    {line}\n" for line in lines)


PAGES = 'fingerprint(website["spec"]["pages"])'
FIELDS = '{"readyReplicas": actual["status"].get("readyReplicas", 0)}'
NO_OWNER = '{"namespace": "default", "name": "blog"}, "data": pages'
ROLE = '{"kind": "Role", "metadata": child_metadata(website), "rules": [RULE]}'
POD_NAME = "{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}"
KNOWS_ROLES = """\
API_VERSIONS["Role"] = "rbac.authorization.k8s.io/v1"
CHILD_KINDS += ("Role",)
RULE = {"apiGroups": [""], "resources": ["pods"], "verbs": ["list"]}
"""
ENSURE = "await ensure(controller, new_deployment(website))"
REPORTING = "    async with reporting("
CRD_FIELD = "              replicas:"
EXTRA = '{"kind": "ConfigMap", "metadata": child_metadata(website, name=%s)}'
SUFFIXED = EXTRA % 'website["metadata"]["name"] + "-extra"'
RETURNS_EARLY = """\
    ready = condition(website, "Ready")
    is_current = ready.get("observedGeneration") == website["metadata"]["generation"]
    if is_current and ready["status"] == "True":
        return
"""
AGE = 'time.time() - datetime.fromisoformat(website["metadata"]["creationTimestamp"]).timestamp()'
TRUSTS_A_HASH = """\
async def ensure_if_changed(controller, desired):
    digest = fingerprint(repr(desired))
    desired["metadata"]["annotations"] = {"hash": digest}
    actual = find_actual(controller, desired)
    if not actual or actual["metadata"]["annotations"]["hash"] != digest:
        await ensure(controller, desired)
"""
POD_LABELS = '{f"{GROUP}/website": website["metadata"]["name"]}'
SECRET = '{"kind": "Secret", "metadata": child_metadata(website), "stringData": %s}'
BUGS = {
    "ignores edits": (
        "edited",
        "Deployment/blog in default: spec.template.metadata.annotations.example.com/pages differs",
        (CODE, ENSURE, f"find_actual(controller, new_deployment(website)) or {ENSURE}"),
    ),
    "no pruning": (
        "edited",
        "undoing the edit `spec.extra: true`, compared with a new object:\nConfigMap/blog-extra",
        in_sync(f'if website["spec"].get("extra"): await ensure(controller, {SUFFIXED})'),
        (CRD, CRD_FIELD, f"              extra: {{type: boolean}}\n{CRD_FIELD}"),
    ),
    "optional field": (
        "edited",
        "was `spec.replicas: (left out)`",
        (CODE, '.get("replicas", KEEP)', '["replicas"]'),
    ),
    "optional spec": ("edited", "add `required: [spec]`", (CRD, "required: [spec]", "")),
    "field without a schema": (
        "edited",
        "was `spec.title: (left out)`",
        in_sync('website["spec"]["title"]'),
        ("example.yaml", "  replicas:", "  title: Blog\n  replicas:"),
        (CRD, "[pages]", "[pages]\n            x-kubernetes-preserve-unknown-fields: true"),
    ),
    "never scales": (
        "edited",
        "spec.replicas differs: got 2, expected 3\nThis is probably a bug.",
        (CODE, ENSURE, f"find_actual(controller, new_deployment(website)) or {ENSURE}"),
        ("tests/settings.py", "NOT_EDITED = []", 'NOT_EDITED = ["spec.pages"]'),
    ),
    "outdated Secret": (
        "edited",
        "Secret/blog in default: data.extra differs\n",
        in_sync(
            "secret = " + SECRET % 'website["spec"]["pages"]',
            "find_actual(controller, secret) or await ensure(controller, secret)",
        ),
        (CODE, "", 'CHILD_KINDS += ("Secret",)'),
    ),
    "trusts a hash": (
        "repairs",
        "Deployment/blog in default: an edit to spec.replicas stays",
        (CODE, ENSURE, ENSURE.replace("ensure", "ensure_if_changed")),
        (CODE, "", TRUSTS_A_HASH),
    ),
    "labels in a selector": (
        "new_label",
        "field is immutable",
        (CODE, POD_LABELS, f'{POD_LABELS} | website["metadata"].get("labels", {{}})'),
    ),
    "no retry": (
        "no_crash",
        "blog-extra",
        in_sync(
            'if "done" not in website["metadata"]["annotations"]:',
            '    done = changed(website, "metadata", annotations={"done": "yes"})',
            "    await controller.client.update(done)",
            f"    await ensure(controller, {SUFFIXED})",
        ),
        (CODE, "", "from .objects import changed"),
    ),
    "modifies its defaults": (
        "edited",
        "A variable in a module remembers `spec.pages: ",
        (CODE, '"data": pages', '"data": DEFAULTS.update(pages) or DEFAULTS'),
        (CODE, "", "DEFAULTS = {}"),
    ),
    "wrong type": (
        "edited",
        "`spec.port: 1`, a child has a misspelled field or a wrong type",
        (CODE, PAGES, 'website["spec"].get("port")'),
        (CRD, CRD_FIELD, f"              port: {{type: integer}}\n{CRD_FIELD}"),
    ),
    "fixed name": (
        "sibling",
        "ConfigMap default/fixed already exists",
        in_sync(f"await ensure(controller, {EXTRA % repr('fixed')})"),
    ),
    "key without a namespace": (
        "namesake",
        "ConfigMap my-operator/blog already exists",
        (CODE, 'key.replace("/", ".")', 'key.split("/")[1]'),
    ),
    "long name": ("sibling", "maxLength: 63}}}", (CRD, ", maxLength: 63", "")),
    "early return": (
        "loss",
        "ConfigMap/blog does not return",
        (CODE, REPORTING, RETURNS_EARLY + REPORTING),
    ),
    "remembers a deleted object": (
        "created_again",
        "lacks children of the kind:\nDeployment",
        (CODE, ENSURE, f"key in SEEN or {ENSURE}; SEEN.add(key)"),
        (CODE, "", "SEEN = set()"),
    ),
    "error before the expiry": (
        "settles",
        "NameError",
        in_sync(f"if {AGE} > 86400: return await controller.client.delete(website)", "misspelled"),
        (CODE, "", "import time\nfrom datetime import datetime"),
    ),
    "compares an empty field": (
        "settles",
        "without end, which changes spec.template.metadata.annotations.restarted",
        in_sync(
            "actual = find_actual(controller, new_deployment(website))",
            'container = actual and actual["spec"]["template"]["spec"]["containers"][0]',
            'if actual and container.get("resources") != website["spec"].get("resources"):',
            '    annotations = {"restarted": actual["metadata"]["resourceVersion"]}',
            '    restart = {"spec": {"template": {"metadata": {"annotations": annotations}}}}',
            '    path = controller.client.path("Deployment", "default/blog")',
            '    await controller.client.send("PATCH", path, restart)',
        ),
    ),
    "vanishes": (
        "settles",
        "has deleted:\nWebsite.example.com/blog",
        in_sync("await controller.client.delete(website)"),
    ),
    "no resourceVersion": (
        "settles",
        "metadata.resourceVersion: Invalid value",
        in_sync(
            'names = {"namespace": "default", "name": "blog"}',
            'await controller.client.update(website | {"metadata": names}, "/status")',
        ),
    ),
    "no owner": (
        "deletion and running",
        "ConfigMap blog remains in default, because it has no owner reference",
        (CODE, 'child_metadata(website), "data": pages', NO_OWNER),
    ),
    "hash": (
        "restart_changes",
        "Deployment blog: spec.template.metadata.annotations.example.com/pages",
        (CODE, PAGES, 'str(hash(str(website["spec"]["pages"])))'),
    ),
    "escalation": (
        "settles",
        'Resources:["pods"], Verbs:["list"]',
        in_sync(f"await ensure(controller, {ROLE})"),
        (CODE, "", KNOWS_ROLES),
    ),
    "selector": (
        "manifests",
        "3-deployment.yaml: document 1, line 9",
        (DEPLOYMENT, "{labels: {app: my-", "{labels: {app: "),
    ),
    "dependency": (
        "image",
        "imports cryptography; add cryptography",
        (CODE, "", "def later():\n    import cryptography"),
    ),
    "hot loop": (
        "settles",
        "/websites/blog/status without end, which changes status.at",
        (CODE, FIELDS, f'{FIELDS} | {{"at": str(datetime.now())}}'),
        (CODE, "", "from datetime import datetime"),
    ),
    "finalizer": (
        "deletion and running",
        "Website blog is terminating, held by example.com/delete-record",
        ("my_manager/owners.py", "name, keep=False", "name, keep=True"),
    ),
    "slow loop": (
        "settles",
        "keeps changing:\nWebsite blog: status.at",
        (CODE, FIELDS, f'{FIELDS} | {{"at": controller.client.now() // 10}}'),
        in_sync("controller.queue.add_after(key, 10)"),
    ),
    "order of a set": (
        "restart_changes",
        "A restart of the operator changes",
        (CODE, PAGES, '",".join(set(website["spec"]["pages"]))'),
    ),
    "host name": (
        "restart_changes",
        "Deployment blog: spec.template.metadata.annotations.example.com/pages",
        (CODE, PAGES, "socket.gethostname()"),
        (CODE, "", "import socket"),
    ),
    "pod name": (
        "restart_changes",
        "Website blog: status.by",
        (CODE, FIELDS, f'{FIELDS} | {{"by": os.environ["POD"]}}'),
        (CODE, "", "import os"),
        (DEPLOYMENT, "env:\n", f"env:\n        - {POD_NAME}\n"),
    ),
    "no rule for Events": (
        "loss",
        "resources: [events], verbs: [create]",
        (RBAC, "[events]", "[event]"),
    ),
    "no ServiceAccount": (
        "settles",
        "serviceAccountName in manifests/3-deployment.yaml",
        (DEPLOYMENT, "serviceAccountName:", "# serviceAccountName:"),
    ),
    "flag": (
        "arguments",
        "unrecognized arguments: --metric",
        (DEPLOYMENT, "--metrics", "--metric"),
    ),
    "entry point": (
        "arguments",
        "the command operator is not in pyproject.toml's scripts",
        (DEPLOYMENT, "command:", "# command:"),
        ("Dockerfile", '["my-operator"]', '["operator"]'),
    ),
    "probe": ("probes", "--health-probe-bind-address=:8081", (DEPLOYMENT, "=:8081", "=:9090")),
    "data file": (
        "image",
        "my_manager/page.html is not installed",
        ("my_manager/page.html", "", "Hello"),
        (CODE, "", 'TEMPLATE = "page.html"'),
    ),
    "file outside the package": (
        "image",
        "No such file or directory: 'example.yaml'",
        in_sync('open("example.yaml").close()'),
    ),
}
CLAIMS = {
    "`datetime.now()` in the status": "hot loop",
    "A child that is never updated": "ignores edits",
    '`obj["spec"]` without `required: [spec]`': "optional spec",
    "Trusting a hash in an annotation": "trusts a hash",
    "The owner's labels in a selector": "labels in a selector",
    "A fixed child name": "fixed name",
    "An early return": "early return",
    "`hash()` in a pod template": "hash",
    "A child without an owner": "no owner",
    "A Role that grants more than the operator has": "escalation",
    "A misspelled flag": "flag",
    "A missing dependency": "dependency",
    "A write that is never retried": "no retry",
}
USUAL_BUGS = ["never scales", "escalation", "file outside the package"]


def test_each_bug_that_the_guide_claims_to_find_is_planted(original):
    table = (original / "TOOLKIT.md").read_text().split("A bug that it finds")[1].split("\n\n")[0]
    assert [row.split("|")[2].strip() for row in table.splitlines()[2:]] == list(CLAIMS)
    assert set(CLAIMS.values()) <= set(BUGS)


@pytest.mark.parametrize("bug", marked(BUGS, usual=USUAL_BUGS))
def test_a_bug_fails_with_its_cause(folder, bug):
    selection, message, *edits = BUGS[bug]
    for each in edits:
        edit(folder, *each)
    status, output = run_tests(folder, selection)
    assert status == 1 and message in output, output


UNTRIED = {
    "ignored field": (
        "ends_like",
        "no effect on the children that are compared: Website spec.replicas. ",
        (CODE, 'website["spec"].get("replicas", KEEP)', "1"),
    ),
    "no child": (
        "settles",
        "The example got no child",
        (CODE, REPORTING, f"    if time.gmtime().tm_hour != 3: return\n{REPORTING}"),
        (CODE, "", "import time"),
        in_sync("misspelled"),
    ),
    "only an initial number": (
        "repairs",
        "The repair of an edited child was not tried",
        (CODE, 'website["spec"].get("replicas", KEEP)', 'KEEP if "status" in website else 2'),
    ),
    "field outside the spec": (
        "ends_like",
        "No edit was tried for Website data. ",
        ("example.yaml", "\nspec:", "\ndata: a\nspec:"),
        (CRD, "\n          spec:", "\n          data: {type: string}\n          spec:"),
    ),
    "no edit": (
        "ends_like",
        "No edit was tried for the example. ",
        ("tests/settings.py", "NOT_EDITED = []", 'NOT_EDITED = ["spec"]'),
    ),
    "not ready": ("settles", "blog is not ready", (CODE, 'True, "RolledOut"', 'False, "Never"')),
}


@pytest.mark.parametrize("case", marked(UNTRIED, usual=["no child"]))
def test_a_pass_says_what_it_has_not_shown(folder, case):
    selection, message, *edits = UNTRIED[case]
    for each in edits:
        edit(folder, *each)
    status, output = run_tests(folder, selection)
    assert status == 0 and message in output, output


@pytest.mark.full
def test_many_optional_fields_neither_hide_a_bug_nor_cause_a_false_warning(folder):
    schemas = {"tls": "{type: object, properties: {host: {type: string}}}"}
    schemas |= {f"option{i}": "{type: string}" for i in range(14)}
    fields = "".join(f"              {name}: {schema}\n" for name, schema in schemas.items())
    edit(folder, CRD, "\n              pages:", f"\n{fields}              pages:")
    edit(folder, CODE, PAGES, f'{PAGES} + website["spec"].get("tls", {{}}).get("host", "")')
    status, output = run_tests(folder, "ends_like")
    assert status == 0 and re.search(r"Tried 25 of \d\d edits", output), output
    (ignored,) = re.findall("had no effect.*Either", output)
    assert "spec.option0" in ignored and "spec.tls" not in ignored
    edit(folder, *BUGS["ignores edits"][2])
    status, output = run_tests(folder, "ends_like")
    assert status == 1 and "The edit to Website.example.com/blog was `spec.pages" in output, output


def test_the_settings_allow_a_kept_child_and_a_changing_field(folder):
    for bug in "no owner", "slow loop":
        for each in BUGS[bug][2:]:
            edit(folder, *each)
    edit(folder, "tests/settings.py", "KEPT = []", 'KEPT = ["ConfigMap/bl*"]')
    edit(folder, "tests/settings.py", "CHANGING = []", 'CHANGING = ["status.at"]')
    status, output = run_tests(folder, "deletion and running")
    assert status == 0, output


@pytest.mark.full
def test_the_settings_allow_history_a_singleton_and_a_field_that_is_not_edited(folder):
    for bug in "no pruning", "fixed name", "optional field":
        for each in BUGS[bug][2:]:
            edit(folder, *each)
    edit(folder, "tests/settings.py", "HISTORY = []", 'HISTORY = ["ConfigMap/*-extra"]')
    edit(folder, "tests/settings.py", "SINGLETON = False", "SINGLETON = True")
    edit(folder, "tests/settings.py", "NOT_EDITED = []", 'NOT_EDITED = ["spec.replicas"]')
    edit(folder, "tests/settings.py", "MAX_EDITS = 25", "MAX_EDITS = 4")
    status, output = run_tests(folder, "edited or second")
    assert status == 0 and "see MAX_EDITS" in output, output


def test_the_missing_rules_of_all_tests_are_listed_once_at_the_end(folder):
    edit(folder, RBAC, "[deployments]", "[daemonsets]")
    status, output = run_tests(folder, "settles or image")
    rule = "[deployments], verbs: [create, delete, get, list, patch, update, watch]"
    assert status == 1 and output.count("[deployments]") == 1, output
    assert rule in output.splitlines()[-3]


def use_operator(folder, name):
    """Replace the Website with one of the correct operators in the folder `kinds`."""
    path = Path(__file__).parent / f"kinds/{name}.yaml"
    kind = yaml.safe_load(path.read_text())
    definition = crd(name.title(), f"{name}s", "Namespaced")
    definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"] |= kind["schema"]
    (folder / CRD).write_text(yaml.safe_dump(definition))
    (folder / "example.yaml").write_text(yaml.safe_dump_all(kind["example"]))
    (folder / CODE).write_text(kind["code"])
    edit(folder, "my_manager/operator.py", "new_website_controller", "build")
    edit(folder, RBAC, "websites", f"{name}s")
    edit(folder, RBAC, "watch, update]", "watch, update, delete]")
    edit(folder, RBAC, "[configmaps]", "[configmaps, secrets, services, persistentvolumeclaims]")
    edit(folder, RBAC, "[apps]", "[apps, batch]")
    edit(folder, RBAC, "[deployments]", "[deployments, statefulsets, jobs]")


CORRECT = ["database", "preview", "labeler", "cache", "app"]


@pytest.mark.parametrize("name", marked(CORRECT, usual=["database"]))
def test_a_correct_operator_of_another_kind_passes(folder, name):
    lacks_cel = name == "database" and sys.version_info >= (3, 15)
    use_operator(folder, name)
    status, output = run_tests(
        folder, trials("edited or second or restart_changes", full="not no_crash")
    )
    assert status == 0 and ("skipped" in output) == lacks_cel, output


@pytest.mark.full
def test_a_claim_grows_with_the_storage_class_that_the_failure_gives(folder):
    use_operator(folder, "volume")
    status, output = run_tests(folder, "ends_like")
    assert status == 1 and "NOT_EDITED" not in output, output
    edit(
        folder,
        "tests/storage.yaml",
        "",
        re.search(r"apiVersion: storage(.+\n)+?allow.*", output)[0],
    )
    edit(folder, "tests/settings.py", "", 'PREREQUISITES = ["tests/storage.yaml"]')
    status, output = run_tests(folder, "")
    assert status == 0 and "no effect" not in output, output


@pytest.mark.full
def test_a_status_without_observed_generation_is_explained(folder):
    use_operator(folder, "cache")
    edit(folder, CRD, "observedGeneration", "other")
    status, output = run_tests(folder, "settles")
    assert status == 1 and "observedGeneration: {type: integer}" in output, output


@pytest.mark.full
def test_an_operator_that_deletes_old_jobs_is_told_about_history(folder):
    use_operator(folder, "schedule")
    status, output = run_tests(folder, "sibling")
    assert status == 1 and '"Job/*" to HISTORY' in output and "SINGLETON" not in output, output
    edit(folder, "tests/settings.py", "HISTORY = []", 'HISTORY = ["Job/*"]')
    status, output = run_tests(folder, "not no_crash")
    assert status == 0, output


@pytest.mark.full
def test_without_cel_the_tests_say_what_they_skip(folder):
    use_operator(folder, "database")
    edit(folder, "tests/settings.py", "", 'import sys\nsys.modules["cel_expr_python"] = None')
    status, output = run_tests(folder, "edited or second")
    assert status == 0 and "3 skipped" in output and "need cel-expr-python" in output, output


TENANT = """\
import base64
import secrets

from .client import API_VERSIONS
from .controller import Controller
from .desired import ensure, find_actual
from .objects import is_terminating
from .owners import child_metadata, owns, prune

API_VERSIONS["Tenant"] = "example.com/v1"


async def sync(controller, key):
    tenant = controller.cache.get(key)
    if tenant is None or is_terminating(tenant):
        return
    await ensure(controller, {"kind": "Namespace", "metadata": child_metadata(tenant)})
    await add_entry(controller, tenant, key)


async def sync_backup(controller, key):
    backup = controller.cache.get(key)
    if backup is not None and not is_terminating(backup):
        await ensure_password(controller, backup)
        await ensure_job(controller, backup)


def new_tenant_controller(client, informers):
    controller = Controller(client, informers, "Tenant", sync)
    owns(controller, "Namespace", filtered=False)
    return controller


def new_backup_controller(client, informers):
    API_VERSIONS["Backup"] = "example.com/v1"
    controller = Controller(client, informers, "Backup", sync_backup)
    owns(controller, "Job")
    owns(controller, "Secret", filtered=False)
    return controller
"""
BUILDERS = """\
from .dns import new_dns_controller
from .share import new_share_controller
from .tenant import new_backup_controller, new_tenant_controller

OPERATOR_CONTROLLERS = {
    "dns": new_dns_controller,
    "share": new_share_controller,
    "tenant": new_tenant_controller,
    "backup": new_backup_controller,
}
"""
EXAMPLE = """\
{apiVersion: v1, kind: Namespace, metadata: {name: test, labels: {tier: test}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: shared, namespace: my-operator}}
---
{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {user: me}}
---
{apiVersion: v1, kind: Service, metadata: {name: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: example.com/v1
kind: Share
metadata: {name: login}
spec: {secretName: login, namespaceLabels: {tier: test}}
---
{apiVersion: example.com/v1, kind: Tenant, metadata: {name: acme}}
---
{apiVersion: example.com/v1, kind: Backup, metadata: {name: nightly}, spec: {image: "dump:1"}}
"""


@pytest.mark.full
def test_the_guides_recipes_and_a_cluster_scoped_kind_pass_unchanged(folder):
    for step in guides.steps(folder / "TOOLKIT.md"):
        step.run(folder)
    blocks = guides.blocks(folder / "TOOLKIT.md")
    password, entry, job, *_ = (text for language, text in blocks if language == "python")
    entry = "async def add_entry(controller, website, key):\n" + textwrap.indent(entry, "    ")
    (folder / "my_manager/tenant.py").write_text("\n".join([TENANT, password, entry, job]))
    edit(folder, "my_manager/dns.py", "return dns.cr", "return dns.find(host) or dns.cr")
    edit(folder, "my_manager/operator.py", "OPERATOR_LEASE =", f"{BUILDERS}OPERATOR_LEASE =")
    recipe = (folder / "tests/test_dns.py").read_text()
    fake = recipe.partition("class ")[2].partition("def test")[0]
    fakes = f'import uuid\n\nclass {fake}FAKES = {{"my_manager.dns.dns": FakeDNS}}'
    edit(folder, "tests/settings.py", "FAKES = {}", fakes)
    crds = [
        crd("Share", "shares", "Namespaced"),
        crd("Backup", "backups", "Namespaced"),
        crd("Tenant", "tenants", "Cluster"),
    ]
    required = {"Share": ["secretName", "namespaceLabels"], "Backup": ["image"]}
    for each in crds:
        name = {"name": {"type": "string", "maxLength": 52}}
        schema = each["spec"]["versions"][0]["schema"]["openAPIV3Schema"]
        schema["properties"] = {"metadata": {"type": "object", "properties": name}}
        if fields := required.get(each["spec"]["names"]["kind"]):
            spec = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
            schema["properties"]["spec"] = spec | {"required": fields}
            schema["required"] = ["spec"]
    (folder / CRD).write_text(yaml.safe_dump_all(crds))
    (folder / "example.yaml").write_text(EXAMPLE)
    monitor = "{apiVersion: monitoring.coreos.com/v1, kind: ServiceMonitor, metadata: {name: a}}"
    edit(folder, "manifests/monitor.yaml", "", monitor)
    edit(folder, RBAC, "[websites]", "[shares, backups, tenants]")
    edit(folder, RBAC, "websites/status", "shares/status")
    edit(folder, RBAC, "[configmaps]", "[configmaps, secrets, services, namespaces]")
    edit(folder, RBAC, "[apps]\n  resources: [deployments]", "[batch]\n  resources: [jobs]")
    status, output = run_tests(folder, "")
    assert status == 0 and " 1 warning " in output and "sets no number" in output, output


@pytest.mark.full
def test_a_website_that_is_not_ready_shows_its_condition_and_not_the_lease(folder):
    edit(folder, CODE, '"name": "server",', '"name": "server", "command": ["false"],')
    status, output = run_tests(folder, "becomes_ready", "tests/test_website.py")
    assert status == 1 and re.search(r"Ready condition is .*'RollingOut'", output), output
    assert "patched Deployment" in output and not re.search(r"\b[Ll]eases?\b", output), output


@pytest.mark.full
def test_a_worker_that_does_not_log_is_named_with_a_remedy_that_works(folder):
    workers = "my_manager/controller.py"
    (call,) = re.findall(r"log\.\w+\(.Syncing.*", (folder / workers).read_text())
    edit(folder, workers, call, "pass  # no log")
    status, output = run_tests(folder, "it_settles")
    assert status == 1 and "your own `worker` does not log" in output, output
    edit(folder, workers, "pass  # no log", re.search(r"`(log\.debug.*)`", output)[1])
    assert run_tests(folder, "it_settles")[0] == 0
