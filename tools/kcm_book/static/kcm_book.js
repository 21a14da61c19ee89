// Draws the book's plotly figures and Explorers without a kernel and without another site.
(() => {
  "use strict";
  const { src, dataset } = document.currentScript;
  const roots = document.querySelectorAll(".kcm-figure, .kcm-explorer");

  const plotlyAddress = new URL(`plotly.min.js?v=${dataset.plotlyVersion}`, src).href;
  let loading;
  function plotly() {
    loading ??= new Promise((resolve, reject) => {
      const script = document.createElement("script");
      script.src = plotlyAddress;
      script.onload = () => resolve(window.Plotly);
      script.onerror = () => {
        loading = undefined; // the next plot tries again
        reject(new Error("plotly could not be loaded"));
      };
      document.head.append(script);
    });
    return loading;
  }

  const axes = (layout) => Object.keys(layout).filter((key) => /^[xy]axis\d*$/.test(key));

  // The theme's colours as "path: value" updates: a relayout with them keeps the reader's zoom.
  function colours(layout) {
    const style = getComputedStyle(document.documentElement);
    const css = (name) => style.getPropertyValue(name).trim();
    const text = css("--pst-color-text-base");
    const line = css("--pst-color-border");
    const update = {
      "font.color": text,
      "font.family": getComputedStyle(document.body).fontFamily,
      "paper_bgcolor": "rgba(0,0,0,0)",
      "plot_bgcolor": "rgba(0,0,0,0)",
      "legend.bgcolor": "rgba(0,0,0,0)",
      "hoverlabel.bgcolor": css("--pst-color-surface"),
      "hoverlabel.font.color": text,
      // Plotly would derive the toolbar's colors from the transparent paper, which it takes for black.
      "modebar.bgcolor": css("--pst-color-surface"),
      "modebar.color": css("--pst-color-text-muted"),
      "modebar.activecolor": css("--pst-color-primary"),
    };
    for (const axis of new Set(["xaxis", "yaxis", ...axes(layout)]))
      for (const part of ["gridcolor", "zerolinecolor", "linecolor"]) update[`${axis}.${part}`] = line;
    return update;
  }

  const small = matchMedia("(max-width: 600px)");
  const touch = matchMedia("(pointer: coarse)");

  // A long text runs out of a phone's plot: break it at the blank nearest to its middle.
  function halved(text, most) {
    const words = text.trim();
    if (words.length <= most) return text;
    const middle = words.length / 2;
    const blanks = [...words.matchAll(/ /g)].map(({ index }) => index);
    const at = blanks.sort((a, b) => Math.abs(a - middle) - Math.abs(b - middle))[0];
    return at ? ` ${words.slice(0, at)} <br> ${words.slice(at + 1)} ` : text;
  }

  const unfinished = new Map(); // the figures that are waiting for plotly, by their plots
  async function draw(plot, figure) {
    unfinished.set(plot, figure);
    const Plotly = window.Plotly ?? await plotly().catch(() => {});
    plot.classList.toggle("kcm-unavailable", !Plotly);
    if (!Plotly) return;
    unfinished.delete(plot);
    const layout = {
      margin: { l: small.matches ? 48 : 64, r: 16, t: figure.layout.title ? 56 : 24, b: 48 },
      ...figure.layout,
      autosize: true,
    };
    delete layout.width;
    // Plotly draws lines without a colour nearly black: on a dark page they vanish.
    layout.shapes = layout.shapes?.map((shape) => ({ ...shape, line: { color: "#888", ...shape.line } }));
    // On a phone a legend takes several lines: let them grow down from below the axis' title.
    const { orientation, y } = layout.legend ?? {};
    if (small.matches && (!orientation || !(y >= 0))) {
      const below = -60 / ((layout.height ?? 380) - 120);
      layout.legend = { ...layout.legend, orientation: "h", x: 0, xanchor: "left", y: below, yanchor: "top" };
    }
    if (small.matches)
      for (const key of axes(layout)) {
        const title = layout[key].title;
        if (title?.text) layout[key] = { ...layout[key], title: { ...title, text: halved(title.text, 36) } };
      }
    // A new result keeps the lines that the reader has hidden, and their tool. A zoom could hide it, so that is reset.
    for (const part of ["legend", "modebar"]) layout[part] = { ...layout[part], uirevision: "keep" };
    if (touch.matches) layout.dragmode = false; // a finger on the plot scrolls the page
    const config = { responsive: true, displaylogo: false, showSendToCloud: false, displayModeBar: touch.matches ? false : "hover" };
    const data = figure.data.map((trace) =>
      small.matches && trace.mode === "text"
        ? { ...trace, text: trace.text.map((text) => halved(text, 23)), cliponaxis: false }
        : trace);
    // The page shines through translucent tiles, so their labels need the page's colour of text.
    plot.classList.toggle("kcm-tinted", data.some((trace) => String(trace.colorscale).includes("rgba")));
    // A relayout with the theme's colors would draw the plot a second time.
    for (const [path, value] of Object.entries(colours(layout))) {
      const keys = path.split(".");
      const last = keys.pop();
      keys.reduce((parent, key) => (parent[key] = { ...parent[key] }), layout)[last] = value;
    }
    await Plotly.react(plot, data, layout, config);
    // An image cannot contain the toolbar's buttons. The group's label still replaces the drawing.
    plot.setAttribute("role", "group");
    for (const layer of plot.querySelectorAll(".main-svg")) layer.setAttribute("aria-hidden", "true");
    plot.dataset.drawn = (+plot.dataset.drawn || 0) + 1;
  }

  // Draw once a reader is about to see it: a plot in a folded answer has no width before.
  const waiting = new Map();
  const seen = new IntersectionObserver((entries) => {
    for (const { isIntersecting, target } of entries) if (isIntersecting) start(target);
  }, { rootMargin: "400px" });

  function start(plot) {
    seen.unobserve(plot);
    const first = waiting.get(plot);
    waiting.delete(plot);
    first?.();
  }

  function whenSeen(plot, first) {
    waiting.set(plot, first);
    seen.observe(plot);
  }

  function explore(root, spec, plot) {
    const fields = [...root.querySelectorAll(".kcm-controls input, .kcm-controls select")];
    const readout = root.querySelector(".kcm-readout");
    const caption = root.querySelector("figcaption");
    caption?.setAttribute("aria-live", "polite");
    const at = spec.controls.map((control) => control.start);
    const point = () =>
      spec.points[spec.controls.reduce((index, control, i) => index * control.options.length + at[i], 0)];
    const show = () => {
      const { data, layout } = point();
      return draw(plot, {
        data: data.map((number) => structuredClone(spec.traces[number])),
        layout: { template: spec.template, ...structuredClone(spec.layouts[layout]) },
      });
    };
    fields.forEach((field, i) => field.addEventListener("input", () => {
      const range = field.type === "range";
      at[i] = range ? field.valueAsNumber : field.selectedIndex;
      if (range) {
        const text = spec.controls[i].options[at[i]];
        field.setAttribute("aria-valuetext", text);
        field.nextElementSibling.textContent = text;
      }
      if (readout) readout.textContent = point().readout;
      const result = point().caption ?? spec.caption;
      // A screen reader announces every assignment, even of the same text.
      if (caption && caption.textContent !== result) caption.textContent = result;
      plot?.setAttribute("aria-label", point().alt);
      if (plot && !waiting.has(plot)) show();
    }));
    if (plot) whenSeen(plot, show);
  }

  // The copy at the top of the page comes without data, which would double the download.
  document.querySelector("#kcm-opening .kcm-explorer")
    ?.append(document.querySelector(".tag_opening .kcm-explorer script").cloneNode(true));

  for (const root of roots) {
    const spec = JSON.parse(root.querySelector("script").textContent);
    const plot = root.querySelector(".kcm-plot");
    if (root.matches(".kcm-explorer")) explore(root, spec, plot);
    else whenSeen(plot, () => draw(plot, spec));
  }

  // Other scripts have figures, too. They can ask for plotly before they have one.
  document.addEventListener("kcm-draw", ({ target, detail }) => {
    waiting.delete(target); // or the stored figure would replace this one
    return detail ? draw(target, detail) : plotly().catch(() => {});
  });

  const drawn = () => [...document.querySelectorAll(".kcm-plot[data-drawn]")];
  const recolor = () => drawn().forEach((plot) => window.Plotly.relayout(plot, colours(plot.layout)));
  const html = document.documentElement;
  new MutationObserver(recolor).observe(html, { attributes: true, attributeFilter: ["data-theme"] });

  // A browser prints as soon as the listeners return, so all of this has to be synchronous.
  function loadPlotlyNow() {
    const request = new XMLHttpRequest();
    request.open("GET", plotlyAddress, false);
    try { request.send(); } catch { return; } // each plot then shows its description
    if (request.status !== 200) return;
    document.head.append(Object.assign(document.createElement("script"), { text: request.responseText }));
    loading = Promise.resolve(window.Plotly);
    for (const [plot, figure] of [...unfinished]) draw(plot, figure);
  }

  addEventListener("beforeprint", () => {
    if (html.dataset.theme === "dark") {
      html.dataset.theme = "light";
      recolor();
      addEventListener("afterprint", () => { html.dataset.theme = "dark"; }, { once: true });
    }
    if (!window.Plotly && document.querySelector(".kcm-plot")) loadPlotlyNow();
    [...waiting.keys()].forEach(start);
    for (const layer of document.querySelectorAll(".kcm-plot .main-svg")) {
      layer.setAttribute("viewBox", `0 0 ${layer.getAttribute("width")} ${layer.getAttribute("height")}`);
      addEventListener("afterprint", () => layer.removeAttribute("viewBox"), { once: true });
    }
  });
})();
