// Runs the package in a thread of its own, so that the page stays alive and can end it.

const files = new URL("live/", import.meta.url).href;
// The scripts have the same version as this one.
const importScript = (name) => import(`${files}${name}${new URL(import.meta.url).search}`).catch(failedDownload(name));
const FOLDER = "/packages";
const CHOSEN = "/chosen";
const RUNTIME = ["pyodide.asm.wasm", "python_stdlib.zip"];
// What each kind of request needs. The kinds that one page makes need the same.
const ARCHIVES = {
  chapter: ["packages.zip", "chapters.zip"],
  work: ["packages.zip", "chapters.zip"],
  cell: ["packages.zip", "more_packages.zip", "sources.zip"],
  manifest: ["packages.zip", "more_packages.zip"],
};

class DownloadError extends Error {
  constructor(file, problem) {
    super(`A file could not be downloaded. Check your connection, and try again. (${String(file).split("/").pop()}: ${problem})`);
  }
}

const failedDownload = (file) => (error) => {
  throw error instanceof DownloadError ? error : new DownloadError(file, error.message);
};

function checked(answer) {
  if (!answer.ok) throw new DownloadError(answer.url, answer.status);
  return answer;
}

// Revalidate, so that the sources and the compiled modules come from the same build.
const download = (name, read) => fetch(`${files}${name}`, { cache: "no-cache" }).then(checked).then(read).catch(failedDownload(name));

// A proxy can answer with its own page, or cut the file short. A ZIP file ends with a record of 22 bytes.
async function archive(name) {
  const content = await download(name, (answer) => answer.arrayBuffer());
  if (new TextDecoder().decode(content.slice(-22, -18)) !== "PK\x05\x06") throw new DownloadError(name, "not a complete ZIP file");
  return content;
}

// An import cannot wait for a promise.
function archiveNow(name) {
  const request = new XMLHttpRequest();
  request.open("GET", `${files}${name}`, false);
  request.setRequestHeader("Cache-Control", "no-cache");
  request.responseType = "arraybuffer";
  request.send();
  if (request.status !== 200) throw new Error(`${request.responseURL}: ${request.status}`);
  return request.response;
}

// Reports how much of these files has arrived, and revalidates Pyodide's own files too.
// Pyodide has no hook for either, so this wraps fetch.
// The sizes come from the build, because Content-Length is the compressed size on most hosts.
function reportDownloads(sizes) {
  const total = Object.values(sizes).reduce((sum, size) => sum + size);
  let received = 0;
  let reported;
  async function count(answer, expected) {
    const reader = answer.clone().body.getReader();
    const interrupted = () => ({ done: true }); // the size shows it
    let size = 0;
    for (let chunk; !(chunk = await reader.read().catch(interrupted)).done;) {
      size += chunk.value.length;
      received += chunk.value.length;
      const percent = Math.min(100, Math.floor((100 * received) / total));
      if (percent !== reported) postMessage({ percent });
      reported = percent;
    }
    // A proxy can answer with its own page, or cut the file short.
    if (size !== expected) throw new DownloadError(answer.url, `received ${size} bytes instead of ${expected}`);
  }
  const plainFetch = fetch;
  self.fetch = (url, options) => {
    const answer = plainFetch(url, { ...options, cache: "no-cache" }).catch(failedDownload(url));
    // Pyodide only logs it if it cannot get one of its files, and then never finishes loading.
    const name = String(url).split("/").pop();
    if (name in sizes) answer.then((found) => count(checked(found), sizes[name])).catch(fail);
    return answer;
  };
}

const unpacked = new Set();

function unpack(python, name, content) {
  python.unpackArchive(content, "zip", { extractDir: FOLDER });
  unpacked.add(name);
}

async function unpackOnce(python, name) {
  if (!unpacked.has(name)) unpack(python, name, await archive(name));
}

// Edits and tracebacks need the package's source. Python ignores a .pyc file beside a .py file,
// so the compiled modules move to __pycache__.
const USE_SOURCES = `
import importlib.util, os, pathlib
for compiled in list(pathlib.Path("${FOLDER}/kcm_lite").rglob("*.pyc")):
    if (source := compiled.with_suffix(".py")).exists():
        os.renames(compiled, importlib.util.cache_from_source(source))
`;

async function startPyodide() {
  const [{ loadPyodide }, runtime] = await Promise.all(["pyodide.mjs", "pyodide.asm.mjs"].map(importScript));
  return loadPyodide({ indexURL: files, createPyodideModule: runtime.default });
}

async function start(names) {
  const { sizes, modules } = await download("contents.json", (answer) => answer.json());
  reportDownloads(Object.fromEntries([...RUNTIME, ...names].filter((name) => name in sizes).map((name) => [name, sizes[name]])));
  const [python, ...contents] = await Promise.all([startPyodide(), ...names.map(archive)]);
  python.setStdin({ stdin: () => null }); // input() raises EOFError
  names.forEach((name, i) => unpack(python, name, contents[i]));
  if (unpacked.has("sources.zip")) python.runPython(USE_SOURCES);
  python.runPython(`import sys; sys.path.insert(0, "${FOLDER}")`);
  for (const name of names) delete modules[name];
  python.pyimport("kcm_book.in_pyodide.on_demand").install(JSON.stringify(modules), FOLDER, (name) => unpack(python, name, archiveNow(name)));
  return python;
}

// Most readers name no time zone, so the zones are loaded when somebody does.
async function zonesFor(python, text) {
  if (unpacked.has("zones.zip") || !/time_?zone|zoneinfo/i.test(text)) return;
  unpack(python, "zones.zip", await archive("zones.zip"));
}

const sendTo = (id) => (json) => postMessage({ id, output: JSON.parse(json) });

const does = {
  async chapter(python, { id, request, needsLibrary, needsEditions }) {
    if (needsEditions) await unpackOnce(python, "editions.zip");
    if (needsLibrary) python.FS.writeFile(`${FOLDER}/kcm_lite/library.zip`, new Uint8Array(await archive("library.whl")));
    await zonesFor(python, request);
    return python.pyimport("kcm_book.in_pyodide.in_chapter").run(request, sendTo(id));
  },
  async work(python, { files: blobs, paths, notes }) {
    await Promise.all(["editions.zip", "outlines.zip"].map((name) => unpackOnce(python, name)));
    // This file system reads only the parts that Python asks for, so an archive can be large.
    python.FS.mkdirTree(CHOSEN);
    python.FS.mount(python.FS.filesystems.WORKERFS, { blobs }, CHOSEN);
    try {
      return python.pyimport("kcm_book.in_pyodide.saved_work").read(paths.map((path) => `${CHOSEN}/${path}`), notes);
    } finally {
      python.FS.unmount(CHOSEN);
    }
  },
  async cell(python, { id, code, exported, lesson }) {
    if (lesson) {
      await zonesFor(python, lesson);
      return python.pyimport("kcm_book.in_pyodide.in_lesson").run(lesson, sendTo(id));
    }
    await zonesFor(python, exported + code);
    return python.pyimport("kcm_book.in_pyodide.in_cell").run(code, exported, sendTo(id));
  },
  async manifest(python, { fields }) {
    await zonesFor(python, fields.manifest + fields.after);
    return JSON.parse(python.pyimport("kcm_book.in_pyodide.in_page").answer(JSON.stringify(fields)));
  },
  workloads: (python, { fields }) => JSON.parse(python.pyimport("kcm_book.in_pyodide.in_page").workloads(JSON.stringify(fields))),
};

let hasRequest = false;

// The first step imports what every run needs. The others are left out once a run is waiting.
async function warmUp(python, { does: kind, request }) {
  const steps = python.pyimport("kcm_book.in_pyodide.warm_up")[kind](...(request ? [request] : []));
  for (const _ of steps) {
    await new Promise((resolve) => setTimeout(resolve)); // lets a message in
    if (hasRequest) break;
  }
}

function fail(error) {
  const cause = error instanceof DownloadError ? "" : "Python failed and will restart on the next run: ";
  postMessage({ error: cause + error.message });
}

// Python stays loaded after a failed download, so that the other cells still run without a connection.
async function run(python, message) {
  try {
    return { result: await does[message.does](python, message) };
  } catch (error) {
    if (error instanceof DownloadError) return { problem: error.message };
    throw error;
  }
}

// If the interpreter crashes in a cell, for example from a stack overflow, the run never settles.
addEventListener("unhandledrejection", ({ reason }) => reason?.pyodide_fatal_error && fail(reason));

async function load(message) {
  const python = await start(ARCHIVES[message.does]);
  await warmUp(python, message);
  postMessage({ ready: true });
  return python;
}

// A failed analysis leaves Python usable, so it must not end the reader's next run.
function answer(python, question) {
  try {
    return JSON.parse(python.pyimport("kcm_book.in_pyodide.analysis.questions").answer(question));
  } catch (error) {
    if (error.pyodide_fatal_error) throw error;
    console.error(error);
  }
}

// The first message starts Python. A message without an ID does nothing else.
let ready;
let last = Promise.resolve();
onmessage = ({ data }) => {
  ready ??= load(data);
  hasRequest ||= "id" in data;
  last = last.then(async () => {
    try {
      const python = await ready;
      if (!("id" in data)) return;
      if (data.question) return postMessage({ id: data.id, answer: answer(python, data.question) });
      postMessage({ id: data.id, started: true });
      postMessage({ id: data.id, ...await run(python, data) });
    } catch (error) {
      fail(error);
    }
  });
};
