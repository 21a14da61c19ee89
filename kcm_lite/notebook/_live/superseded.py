"""The exported cells of the second part that have changed since release 0.4.0.

A stored notebook still runs its own cells, because they call each other. But its reader has not
edited them, so they must not be reported as edits.
"""

from __future__ import annotations

from hashlib import sha256

SUPERSEDED = {
    "7183e7e26c561bef",  # 02_leader_election, cell 89411fa8
    "2e4eb9c5588f764d",  # 02_leader_election, cell a083d5e9
    "bb0d472981eaf65b",  # 02_leader_election, cell c2061546
    "ecedff7252056347",  # 02_leader_election, cell ad261e3e
    "6e4d20895a3797ee",  # 02_leader_election, cell 79b52b4e
    "f79ee17193159d23",  # 12_job_policies, cell 718f6bff
    "bf2c1f7542c57093",  # 14_deployment_status, cell 5b8fff99
    "82a236239eaceca6",  # 15_revisions_and_scaling, cell da8319fd
}
"""The `cell_digest` of each, as it was released."""


def cell_digest(source: str) -> str:
    """Identify a cell's text, including its export directive."""
    return sha256(source.strip().encode()).hexdigest()[:16]
