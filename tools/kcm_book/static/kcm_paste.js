// The form that simulates a pasted manifest.
(() => {
  "use strict";
  const { ask, isIdle, load, runner, loadOnTouch, make, makePlot, clear } = window.kcmLive;
  const OLD = "You have changed the form since this result. Run it again.";
  const DOUBLE_CLICK = 500; // milliseconds
  const small = matchMedia("(max-width: 600px)");

  function picture({ heading, caption, figure }) {
    if (small.matches) {
      figure.layout.margin = { ...figure.layout.margin, l: figure.layout.meta.narrow, r: 8 };
      figure.layout.font.size = 11;
    }
    const [root, draw] = makePlot(figure, caption);
    root.prepend(make("h3", heading));
    return [root, draw];
  }

  function timeline(lines, leftOut) {
    const scroll = make("div", undefined, "kcm-timeline");
    scroll.tabIndex = 0;
    const table = make("table");
    for (const [time, text] of lines) {
      const row = table.insertRow();
      row.append(make("td", time), make("td", text));
    }
    scroll.append(table);
    if (leftOut) scroll.append(make("p", `${leftOut} more lines`));
    return scroll;
  }

  function show(answer, found) {
    if (found.problems) {
      answer.append(...found.problems.map((line) => make("pre", line, "kcm-problem")));
      return;
    }
    for (const [line, ...facts] of [...found.changes, ...found.verdicts]) {
      const list = make("ul");
      list.append(...facts.map((fact) => make("li", fact)));
      answer.append(make("p", line, "kcm-verdict"), list);
    }
    answer.append(...found.notes.map((line) => make("p", line)));
    const drawings = found.pictures.map(picture);
    answer.append(...drawings.map(([root]) => root), make("h3", "Timeline"), timeline(found.timeline, found.left_out));
    answer.append(make("p", "The same on the command line:"), make("pre", found.command));
    for (const [, draw] of drawings) draw();
  }

  // A manifest can have a Secret, so the form is stored only for this tab.
  function store(key, state) {
    try {
      sessionStorage.removeItem(key); // if the new text does not fit, the old one must not return
      sessionStorage.setItem(key, JSON.stringify(state));
    } catch { /* storage is full or blocked */ }
  }

  function stored(key) {
    try {
      return JSON.parse(sessionStorage.getItem(key)) ?? {};
    } catch { // storage is blocked
      return {};
    }
  }

  // A menu appears only if there is a choice.
  function offer(menu, values, chosen) {
    menu.replaceChildren(...values.map((value) => new Option(value || "all", value, false, value === chosen)));
    menu.parentElement.hidden = values.length < 2;
  }

  const valueProperty = (field) => (field.type === "checkbox" ? "checked" : "value");

  function setUp(form, key) {
    const answer = form.nextElementSibling;
    const { manifest: before, after: changed, image, workload, container } = form.elements;
    // `edits` has the fields that the reader has changed. A menu's choice outlasts a typo in the manifest.
    const state = { edits: {}, workloads: [], ...stored(key) };
    const fields = () => ({ ...Object.fromEntries(new FormData(form)), isExampleImage: image.value === image.defaultValue });
    let listedTexts;
    let fieldsOfAnswer;

    function follow() {
      offer(workload, state.workloads.map(({ target }) => target), state.edits.workload);
      offer(container, state.workloads[workload.selectedIndex]?.containers ?? [], state.edits.container);
      // A new version replaces the new image, which is the example's change.
      image.disabled = container.disabled = Boolean(changed.value.trim());
      const isOld = answer.hasChildNodes() && fieldsOfAnswer !== JSON.stringify(fields());
      answer.querySelector(".kcm-old")?.remove();
      if (isOld) answer.prepend(make("p", OLD, "kcm-old"));
    }

    async function listWorkloads() {
      const texts = JSON.stringify([before.value, changed.value, image.value]); // the image decides the default container
      if (texts === listedTexts) return;
      state.workloads = await ask({ does: "workloads", fields: fields() }, { started() {} });
      listedTexts = texts;
      store(key, state);
      follow();
    }

    // This must neither start Python nor wait for a run. The next run reports a failure.
    const listIfIdle = () => isIdle() && listWorkloads().catch(() => {});
    document.addEventListener("kcm-idle", () => setTimeout(listIfIdle)); // after the last answer is handled

    function record(field) {
      state.edits[field.name] = field[valueProperty(field)];
      store(key, state);
      follow();
      listIfIdle();
    }

    form.addEventListener("input", ({ target }) => record(target));
    form.querySelector(".kcm-copy").addEventListener("click", () => {
      changed.focus();
      changed.select();
      // Unlike an assignment, this can be undone if it replaces the reader's text.
      if (!document.execCommand("insertText", false, before.value)) changed.value = before.value;
      changed.setSelectionRange(0, 0);
      changed.scrollTop = 0;
      record(changed);
    });
    for (const field of form.querySelectorAll("textarea, input, select")) {
      if (field.name in state.edits) field[valueProperty(field)] = state.edits[field.name];
      loadOnTouch(field, form.querySelector(".kcm-go"), () => {
        document.dispatchEvent(new CustomEvent("kcm-draw")); // loads plotly
        return { does: "manifest" };
      });
    }
    follow();

    const button = form.querySelector(".kcm-go button");
    const run = runner(button, form.querySelector("[role=status]"), async (started) => {
      clear(answer); // if this run is stopped, the previous result must not look like its own
      document.dispatchEvent(new CustomEvent("kcm-draw"));
      load({ does: "manifest" });
      await listWorkloads();
      fieldsOfAnswer = JSON.stringify(fields());
      const found = await ask({ does: "manifest", fields: fields() }, { started });
      show(answer, found);
      follow(); // the reader can type during a run
      return found.problems && "This does not run:";
    });
    // The button becomes Stop, which ignores a quick second click, tap or Enter.
    form.addEventListener("submit", async (event) => {
      event.preventDefault();
      if (button.hasAttribute("aria-disabled")) return;
      if (button.dataset.runs) return run();
      const enable = () => button.removeAttribute("aria-disabled");
      button.setAttribute("aria-disabled", "true");
      const timer = setTimeout(enable, DOUBLE_CLICK);
      await run();
      clearTimeout(timer);
      enable();
    });
  }

  document.querySelectorAll("form.kcm-paste").forEach((form, i) => setUp(form, `kcm-paste:${location.pathname}#${i}`));
})();
