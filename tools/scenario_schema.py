"""Regenerate kcm_lite/scenario.schema.json after a change to the scenario format."""

import sys
from pathlib import Path

if __name__ == "__main__":
    sys.path.append(str(Path(__file__).parents[1] / "_ext"))
    from kcm_book.reference.scenario_format import SCHEMA_FILE, schema_text

    SCHEMA_FILE.write_text(schema_text(), encoding="utf-8")
