"""Run a range of seeds and print each one that fails."""

import argparse
import logging
import sys
import traceback

from tests.package.fuzz.drivers import WRITES, serve, simulate
from tests.package.fuzz.mutants import mutant

parser = argparse.ArgumentParser(prog="python -m tests.package.fuzz", description=__doc__)
parser.add_argument("first", type=int)
parser.add_argument("last", type=int)
args = parser.parse_args()
logging.disable()
seeds, failed = range(args.first, args.last + 1), 0
for seed in seeds:
    try:
        serve(mutant(seed), WRITES[seed % len(WRITES)])
        simulate(mutant(seed))
    except Exception:
        failed += 1
        print(f"seed {seed}: {mutant(seed).description}\n{traceback.format_exc(-3)}", flush=True)
print(f"{len(seeds) - failed} passed, {failed} failed")
sys.exit(bool(failed))
