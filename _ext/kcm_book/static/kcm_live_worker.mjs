// Runs the package in a thread of its own, so that the page stays alive and can end it.
import { loadPyodide } from "./live/pyodide.mjs";

const files = new URL("live/", import.meta.url).href;

async function archive(name) {
  // Revalidate, so that the sources and the compiled modules come from the same build.
  const answer = await fetch(`${files}${name}`, { cache: "no-cache" });
  if (!answer.ok) throw new Error(`${answer.url}: ${answer.status}`);
  return answer.arrayBuffer();
}

async function start() {
  const packages = archive("packages.zip");
  const python = await loadPyodide({ indexURL: files });
  python.setStdin({ stdin: () => null }); // input() raises EOFError
  python.unpackArchive(await packages, "zip", { extractDir: "/packages" });
  python.runPython("import sys; sys.path.insert(0, '/packages')");
  return python;
}

let hasZones = false;

// Most readers name no time zone, so the zones are loaded when somebody does.
async function zonesFor(python, text) {
  if (hasZones || !/time_?zone|zoneinfo/i.test(text)) return;
  python.unpackArchive(await archive("zones.zip"), "zip", { extractDir: "/packages" });
  hasZones = true;
}

let hasSources = false;

// Edits and tracebacks need the package's source. Python ignores a .pyc file beside a .py file,
// so the compiled modules move to __pycache__.
async function loadSources(python) {
  if (hasSources) return;
  python.unpackArchive(await archive("sources.zip"), "zip", { extractDir: "/packages" });
  python.runPython(`
import importlib.util, os, pathlib
for compiled in list(pathlib.Path("/packages/kcm_lite").rglob("*.pyc")):
    if (source := compiled.with_suffix(".py")).exists():
        os.renames(compiled, importlib.util.cache_from_source(source))
importlib.invalidate_caches()
`);
  hasSources = true;
}

let hasChapters = false;

const sendTo = (id) => (json) => postMessage({ id, output: JSON.parse(json) });

const does = {
  async chapter(python, { id, request, needsLibrary }) {
    if (!hasChapters) python.unpackArchive(await archive("chapters.zip"), "zip", { extractDir: "/packages" });
    hasChapters = true;
    if (needsLibrary) python.FS.writeFile("/packages/kcm_lite/library.zip", new Uint8Array(await archive("library.whl")));
    await zonesFor(python, request);
    return python.pyimport("kcm_book.in_chapter").run(request, sendTo(id));
  },
  async cell(python, { id, code, exported }) {
    await loadSources(python);
    await zonesFor(python, exported + code);
    return python.pyimport("kcm_book.in_cell").run(code, exported, sendTo(id));
  },
  async manifest(python, { manifest, options, more, after = "" }) {
    await zonesFor(python, manifest + after);
    return JSON.parse(python.pyimport("in_page").answer(manifest, JSON.stringify(options), more, after));
  },
};

const fail = (error) => postMessage({ error: `Python failed and will restart on the next run: ${error.message}` });

// If the interpreter crashes in a cell, for example from a stack overflow, the run never settles.
addEventListener("unhandledrejection", ({ reason }) => reason?.pyodide_fatal_error && fail(reason));

const ready = start();
let last = ready.catch(() => {});
onmessage = ({ data }) => {
  last = last.then(async () => {
    try {
      const python = await ready;
      postMessage({ id: data.id, started: true });
      postMessage({ id: data.id, result: await does[data.does](python, data) });
    } catch (error) {
      fail(error);
    }
  });
};
