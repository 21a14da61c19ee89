// The notice at the top of a chapter that lists the reader's edits, and can reset all of them.
(() => {
  "use strict";
  const { make } = window.kcmLive;
  const { index, edits, draftOf, storedIds, link, setReset, announce, cells } = window.kcmChapter;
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

  // The book can drop a cell, but the reader's edit to it is still their work.
  function showOrphans() {
    const ids = storedIds().filter((id) => draftOf(id) && !index.some((entry) => entry.id === id)).sort();
    if (!ids.length) return;
    const fold = make("details", undefined, "kcm-orphans", "d-print-none");
    const count = ids.length === 1 ? "1 cell that is" : `${ids.length} cells that are`;
    fold.append(
      make("summary", `You have edited ${count} no longer in the book`),
      make("p", "If one of these edits changes your package, its chapter and the later ones stop, and your download is the earlier edition of the book. "
        + "Copy what you still need into a current cell, and set the edit aside. Its text stays here."),
    );
    for (const id of ids) {
      const toggle = make("button");
      const label = () => { toggle.textContent = draftOf(id).reset ? "Use this edit again" : "Set this edit aside"; };
      toggle.addEventListener("click", () => {
        setReset(id, !draftOf(id).reset);
        label();
      });
      label();
      const code = Object.assign(make("pre", draftOf(id).code), { id: `cell-${id}` });
      fold.append(make("p", id, "kcm-export"), code, toggle);
    }
    root.after(fold);
  }

  document.querySelector("article h1").after(root);
  showOrphans();
  document.addEventListener("kcm-drafts", update);
  update();
})();
