// The notice at the top of a chapter that lists the reader's edits, and can reset all of them.
(() => {
  "use strict";
  const { make } = window.kcmLive;
  const { index, edits, draftOf, link, setReset, announce, cells } = window.kcmChapter;
  const root = make("div", undefined, "kcm-edits", "d-print-none");
  const text = make("p");
  const button = make("button");
  root.append(text, button);
  let undoable = [];
  let shown;

  function describe(edited) {
    const parts = [make("strong", "Your edits: ")];
    edited.forEach(({ id, number }, i) => {
      const next = edited[i + 1];
      parts.push(link(id, number, id), next?.number === number ? ", " : ` (chapter ${number})${next ? ", " : ". "}`);
    });
    return [...parts, "Stored outputs show the book's code until you run a cell."];
  }

  function update() {
    const edited = edits();
    if (edited.length) undoable = [];
    const state = JSON.stringify([edited, undoable]);
    if (state === shown) return;
    shown = state;
    // Not every browser keeps the editor in place when the text above it grows.
    const typing = document.activeElement.closest(".cell");
    const top = typing?.getBoundingClientRect().top;
    root.hidden = !edited.length && !undoable.length;
    text.replaceChildren(...(edited.length ? describe(edited) : ["Your edits were reset to the book's code."]));
    const affected = edited.length ? index.slice(index.indexOf(edited[0])) : [];
    for (const [id, cell] of cells) cell.root.classList.toggle("kcm-affected", affected.some((entry) => entry.id === id));
    button.textContent = edited.length ? "Reset all" : "Undo reset";
    if (typing) scrollBy({ top: typing.getBoundingClientRect().top - top, behavior: "instant" });
  }

  button.addEventListener("click", () => {
    const reset = !undoable.length;
    const chosen = reset ? edits() : undoable;
    document.removeEventListener("kcm-drafts", update); // hiding the button would lose the focus
    for (const { id } of chosen) setReset(id, reset);
    for (const cell of cells.values()) if (!cell.root.matches(".tag_exercise")) cell.clearResult();
    undoable = reset ? chosen : [];
    document.addEventListener("kcm-drafts", update);
    announce();
  });

  // A blank has taken the place of each of these exercises, but the reader keeps their answer.
  for (const [id, blank] of [["options-exercise-throttle", "your-token-bucket"], ["replicaset-exercise-waste", "your-slow-start"]]) {
    if (!cells.has(blank) || !draftOf(id)) continue;
    const saved = make("details");
    saved.append(make("summary", "Your answer to an earlier exercise, which still runs in any experiment's cell"), make("pre", draftOf(id).code));
    document.querySelector(".tag_exercise").parentElement.append(saved);
  }

  document.querySelector("article h1").after(root);
  document.addEventListener("kcm-drafts", update);
  update();
})();
