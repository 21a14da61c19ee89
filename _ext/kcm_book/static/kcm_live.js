// The page's side of the Python worker, shared by kcm_cells.js and kcm_paste.js.
// Python loads on the first run. Its output is always inserted as text, never as HTML.
(() => {
  "use strict";
  const base = new URL(".", document.currentScript.src);
  let worker;
  let count = 0;
  const waiting = new Map();

  function settle(id, does, value) {
    waiting.get(id)?.[does](value);
    waiting.delete(id);
  }

  function start() {
    worker = new Worker(new URL("kcm_live_worker.mjs", base), { type: "module" });
    worker.onmessage = ({ data }) => {
      const { id } = data;
      if ("output" in data) waiting.get(id)?.output(data.output);
      else if ("started" in data) waiting.get(id)?.started();
      else if ("error" in data) stop(data.error); // Python failed to load or crashed, so it cannot be reused
      else settle(id, "resolve", data.result);
    };
    worker.onerror = () => stop("Python could not be loaded.");
  }

  // Ends whatever runs; the next run starts a fresh Python, from the browser's cache.
  function stop(reason) {
    worker?.terminate();
    worker = undefined;
    for (const id of [...waiting.keys()]) settle(id, "reject", new Error(reason));
  }

  function ask(message, { started, output }) {
    if (!worker) start();
    const id = ++count;
    return new Promise((resolve, reject) => {
      waiting.set(id, { resolve, reject, started, output });
      worker.postMessage({ ...message, id });
    });
  }

  // A button that runs something, and stops it while it runs.
  function runner(button, status, work) {
    const name = button.textContent;
    return async () => {
      if (button.dataset.runs) return stop("Stopped.");
      if (location.protocol === "file:") {
        status.textContent = "A browser runs Python only from a web server: run “make serve” and open this page there.";
        return;
      }
      button.dataset.runs = "yes";
      button.textContent = "Stop";
      status.textContent = waiting.size ? "Waiting for another cell …" : worker ? "Running …" : "Loading Python (about 20 MB) …";
      let begun = performance.now();
      const started = () => {
        begun = performance.now();
        status.textContent = "Running …";
      };
      try {
        status.textContent = (await work(started)) ?? `Done in ${((performance.now() - begun) / 1000).toFixed(1)} s.`;
      } catch (error) {
        status.textContent = error.message;
      }
      delete button.dataset.runs;
      button.textContent = name;
    };
  }

  function make(tag, text, ...classes) {
    const node = document.createElement(tag);
    if (text !== undefined) node.textContent = text;
    node.classList.add(...classes);
    return node;
  }

  // Returns a <figure>, and a function that draws it once it is in the page.
  function makePlot(figure, caption) {
    const root = make("figure", undefined, "kcm-figure");
    const plot = make("div", undefined, "kcm-plot");
    plot.setAttribute("role", "img");
    plot.setAttribute("aria-label", figure.layout.meta?.alt ?? caption);
    plot.style.height = `${figure.layout.height ?? 380}px`;
    root.append(plot, make("figcaption", caption));
    return [root, () => plot.dispatchEvent(new CustomEvent("kcm-draw", { bubbles: true, detail: figure }))];
  }

  function clear(node) {
    node.querySelectorAll(".kcm-plot[data-drawn]").forEach((plot) => window.Plotly.purge(plot));
    node.replaceChildren();
  }

  window.kcmLive = { ask, runner, make, makePlot, clear };
})();
