// The form that simulates a pasted manifest.
(() => {
  "use strict";
  const { ask, runner, loadOnTouch, make, makePlot, clear } = window.kcmLive;
  const ROLLED_OUT = /\bkind["']?\s*:\s*["']?(Deployment|StatefulSet|DaemonSet)\b/;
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
    clear(answer);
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

  for (const form of document.querySelectorAll("form.kcm-paste")) {
    const answer = form.nextElementSibling;
    const { manifest: before, after: changed, "set-image": image } = form.elements;
    // A new version replaces the new image, which is the example's change.
    const follow = () => {
      image.disabled = Boolean(changed.value.trim());
    };
    changed.addEventListener("input", follow);
    form.querySelector(".kcm-copy").addEventListener("click", () => {
      changed.focus();
      changed.select();
      // Unlike an assignment, this can be undone if it replaces the reader's text.
      if (!document.execCommand("insertText", false, before.value)) changed.value = before.value;
      changed.setSelectionRange(0, 0);
      changed.scrollTop = 0;
      follow();
    });
    follow();
    for (const field of form.querySelectorAll("textarea, input, select")) {
      loadOnTouch(field, form.querySelector(".kcm-go"), () => {
        document.dispatchEvent(new CustomEvent("kcm-draw")); // loads plotly
        return { does: "manifest" };
      });
    }
    const run = runner(form.querySelector(".kcm-go button"), form.querySelector("[role=status]"), async (started) => {
      const { manifest, after, more, ...questions } = Object.fromEntries(new FormData(form));
      // The new image comes with the example; of a Job, say, it would be no question.
      if (image.value === image.defaultValue && !ROLLED_OUT.test(manifest)) delete questions["set-image"];
      const options = Object.entries(questions).filter(([, value]) => value.trim());
      document.dispatchEvent(new CustomEvent("kcm-draw"));
      const message = { does: "manifest", manifest, after, more, options: options.map(([name, value]) => `--${name}=${value.trim()}`) };
      const found = await ask(message, { started });
      show(answer, found);
      return found.problems && "This does not run:";
    });
    form.addEventListener("submit", (event) => {
      event.preventDefault();
      run();
    });
  }
})();
