// Compiles the Python of an archive for the browser: node compile.mjs PYODIDE SOURCE.zip TARGET.zip
import { readFileSync, writeFileSync } from "node:fs";
import { pathToFileURL } from "node:url";

const [runtime, source, target] = process.argv.slice(2);
const { loadPyodide } = await import(pathToFileURL(`${runtime}/pyodide.mjs`));
const python = await loadPyodide({ indexURL: runtime });
python.FS.writeFile("/source.zip", new Uint8Array(readFileSync(source)));
python.runPython(`
from importlib.util import MAGIC_NUMBER
from marshal import dumps
from zipfile import ZIP_DEFLATED, ZipFile

HEAD = MAGIC_NUMBER + (1).to_bytes(4, "little") + bytes(8)  # by hash, which nobody checks
with ZipFile("/source.zip") as source, ZipFile("/target.zip", "w", ZIP_DEFLATED) as target:
    for name in source.namelist():
        content = source.read(name)
        if name.endswith(".py"):
            content = HEAD + dumps(compile(content, name, "exec", dont_inherit=True))
            name += "c"
        target.writestr(name, content)
`);
writeFileSync(target, python.FS.readFile("/target.zip"));
