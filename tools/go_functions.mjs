// Prints, as JSON, the functions that "Show the Go" finds in each file. tools/go_names.py runs it.
import { readFileSync } from "node:fs";
import { argv } from "node:process";
import { goFunctions } from "../kcm_lite/notebook/calls/go_functions.mjs";

const found = argv.slice(2).map((path) => Object.fromEntries(goFunctions(readFileSync(path, "utf8"))));
console.log(JSON.stringify(found));
