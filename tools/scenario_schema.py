"""Regenerate kcm_lite/scenario.schema.json after a change to the scenario format."""

import argparse

from kcm_book.reference.scenario_format import SCHEMA_FILE, schema_text

if __name__ == "__main__":
    argparse.ArgumentParser(description=__doc__).parse_args()
    SCHEMA_FILE.write_text(schema_text(), encoding="utf-8")
