"""Send a mutant through ``serve`` or ``simulate``. Both raise the first unexpected exception."""

import asyncio
import io
import json
from contextlib import redirect_stderr, redirect_stdout
from unittest import mock

from kcm_lite.cli import main
from kcm_lite.serve.cluster.live import ErrorLog
from tests.support.serve import APPLY, MERGE, STRATEGIC, TABLE, collection_of, served_cluster

WRITES = ("create", "apply", "update", "merge", "strategic")


def simulate(mutant):
    """Return the exit code."""
    stdin = io.StringIO("\n".join(map(json.dumps, mutant.manifests)))
    output = io.TextIOWrapper(io.BytesIO(), encoding="utf-8")
    with mock.patch("sys.stdin", stdin), redirect_stdout(output), redirect_stderr(output):
        return main(["simulate", "-", "--until", "35", "--json", "-"])


def serve(mutant, write):
    """Write, read and delete the objects; return the status code of the changed one's write."""
    with mock.patch.object(ErrorLog, "report", autospec=True, side_effect=ErrorLog.report) as spy:
        code = asyncio.run(_lifecycle(mutant, write))
    if spy.called:
        raise spy.call_args_list[0].args[1]
    return code


async def _lifecycle(mutant, write):
    async with served_cluster() as wire:

        async def ask(*request):
            response = await wire.ask(*request)
            await response.read()
            return response.status

        paths = [f"{collection_of(m)}/{m['metadata']['name']}" for m in mutant.originals]
        for index, path in enumerate(paths):
            original, manifest = mutant.originals[index], mutant.manifests[index]
            if index != mutant.index or write not in ("create", "apply"):
                await ask("POST", collection_of(original), original)
            if index == mutant.index:
                method, url, headers = {
                    "create": ("POST", collection_of(original), None),
                    "apply": ("PATCH", f"{path}?fieldManager=test", APPLY),
                    "update": ("PUT", path, None),
                    "merge": ("PATCH", path, MERGE),
                    "strategic": ("PATCH", path, STRATEGIC),
                }[write]
                code = await ask(method, url, manifest, headers)
                await ask("PATCH", f"{path}/status", {"status": manifest.get("status")}, MERGE)
                await ask("GET", path, None, TABLE)
        wire.live.clock.run_for(20)
        changed, original = paths[mutant.index], mutant.originals[mutant.index]
        for path in (*paths, f"{changed}/scale", "/api/v1/pods"):
            await ask("GET", path, None, TABLE)
        if original["kind"] == "CustomResourceDefinition":
            await ask("GET", "/apis/example.com/v1")
            await ask("GET", "/openapi/v3")
        await ask("PATCH", f"{changed}?fieldManager=other&force=true", original, APPLY)
        wire.live.clock.run_for(2)
        for path in reversed(paths):
            await ask("DELETE", path)
        wire.live.clock.run_for(5)
        return code
