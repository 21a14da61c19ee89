"""The exercise that releases the leader's Lease."""

import asyncio
from copy import copy
from random import Random
from typing import Any, NamedTuple

from kcm_lite.mini.client import Client, list_all
from kcm_lite.mini.leaderelection import LEASE
from kcm_lite.mini.objects import Object, changed, key_of, timestamp
from kcm_lite.notebook.answers import Answer, Mistake
from kcm_lite.notebook.exercises.mini.rig import TIGHTENED, lookup, new_sandbox, simulated

KEY = key_of({"metadata": LEASE})


class Situation(NamedTuple):
    """What the reader's function finds.

    Attributes:
        spec: The Lease's spec, or None if there is no Lease.
        race: The fields that another write changes right after the first request.
        error: The reason for which requests fail.
        readable: Whether reads succeed despite the error.
    """

    spec: Object | None
    race: Object | None = None
    error: str = ""
    readable: bool = False

    def __str__(self) -> str:
        text = _holder(self.spec)
        if self.race:
            text += f"; after your first request, another write sets {self.race}"
        if self.error:
            text += f"; every {'write' if self.readable else 'request'} fails with {self.error}"
        return text


def _holder(spec: Object | None) -> str:
    if spec is None:
        return "no Lease"
    return f"holder {spec['holderIdentity']!r}" if "holderIdentity" in spec else "no holderIdentity"


@simulated("your function releases its own Lease, and leaves any other holder's Lease alone.")
def check_release_lease(release: Answer) -> None:
    """Try a Lease that is ours, another manager's, free or missing, and then races and errors."""
    random = Random(0)
    with new_sandbox(controllers=[], nodes=1) as sandbox:
        for number in random.sample(range(10, 100), 3):
            me, now = f"manager-{number}", sandbox.clock.now().timestamp()
            free: Object = {
                "leaseDurationSeconds": random.randint(10, 60),
                "leaseTransitions": random.randint(1, 9),
                "acquireTime": timestamp(now - 900, "microseconds"),
                "renewTime": timestamp(now - random.choice([1, 300]), "microseconds"),
            }
            ours = free | {"holderIdentity": me}
            others = f"{me}0", me[:-1], f"old-{me}", me[1:], ""
            for situation in (
                Situation(ours),
                *(Situation(free | {"holderIdentity": other}) for other in others),
                Situation(None),
                Situation(free),
                Situation(ours, race={"holderIdentity": others[0]}),
                *(
                    Situation(ours, error=error, readable=readable)
                    for error in ("InternalError", "Forbidden", "ConnectionError")
                    for readable in (False, True)
                ),
                Situation(ours, race={"renewTime": timestamp(now, "microseconds")}),
            ):
                sandbox.call(_try, release, me, situation)


async def _try(connection: Any, release: Answer, me: str, situation: Situation) -> None:
    admin, own = Client(connection), copy(connection)
    for lease in (await list_all(admin, "Lease"))[0].values():
        await admin.delete(lease)
    if situation.spec is not None:
        await admin.create("Lease", {"metadata": LEASE, "spec": situation.spec})
    races = [situation.race] if situation.race else []

    async def request(method: str, path: str, body: Object | None = None) -> Any:
        if situation.error and not (situation.readable and method == "GET"):
            await asyncio.sleep(0.01)  # so that endless retries reach the simulation's limit
            if situation.error == "ConnectionError":
                raise ConnectionError("the connection was reset")
            code = 403 if situation.error == "Forbidden" else 500
            details = {"reason": situation.error, "code": code, "message": "the request failed"}
            return {"kind": "Status", "status": "Failure", **details}
        response = await connection.request(method, path, body)
        if races:
            await admin.update(changed(await admin.get("Lease", KEY), "spec", **races.pop()))
        return response

    own.identity, own.request, escaped = me, request, ""
    case = f"Case: identity {me!r}, {situation}"
    try:
        await release(lookup("Client")(own))
    except (lookup("APIError"), ConnectionError) as error:
        escaped = getattr(error, "reason", "ConnectionError")
        if situation.spec is None and escaped == "NotFound":
            raise Mistake('a missing Lease is not an error. Use `ignoring("NotFound")`.') from None
        if escaped != ("Conflict" if situation.race else situation.error):
            raise
    except KeyError as error:
        if error.args != ("holderIdentity",):
            raise
        raise Mistake(f"a free Lease can lack holderIdentity, so use `get`.\n{case}") from None
    after = (await list_all(admin, "Lease"))[0].get(KEY, {}).get("spec")
    if diagnosis := _diagnose(me, situation, after, escaped):
        raise Mistake("\n".join([diagnosis[0], case, *diagnosis[1:]]))


def _diagnose(me: str, situation: Situation, after: Object | None, escaped: str) -> list[str]:
    """Return a diagnosis and the lines that follow the case, or nothing if all is well."""
    before = situation.spec and situation.spec | (situation.race or {})
    held = before is not None and before.get("holderIdentity") == me
    expected = before | {"holderIdentity": ""} if before and held and not escaped else before
    if after == expected:
        return []
    if after is None:
        diagnosis = "do not delete the Lease; update it."
    elif not held and situation.race:
        diagnosis = (
            "another manager took over after your read, and you overwrote its Lease. Update the "
            "object that you read, so that its resourceVersion causes a Conflict."
        )
    elif before is None or expected is None:
        diagnosis = "do not create a Lease that is missing, because there is nothing to release."
    elif not held:
        diagnosis = "write the Lease only if its holder equals `client.connection.identity`."
    elif after == before and (situation.error or situation.race):
        return [
            f"your function hid the {situation.error or 'Conflict'}, so its caller assumes that "
            "the Lease is free. Ignore only NotFound, and let any other error escape.",
            TIGHTENED,
        ]
    elif after.get("holderIdentity") != "":
        diagnosis = 'set spec.holderIdentity to "", and `await client.update(...)`.'
    else:
        fields = ", ".join(f for f in sorted(after | expected) if after.get(f) != expected.get(f))
        return [f"leave the rest of the spec as it is. Your function changed {fields}.", TIGHTENED]
    return [diagnosis, f"Expected: {_holder(expected)}", f"Actual: {_holder(after)}"]
