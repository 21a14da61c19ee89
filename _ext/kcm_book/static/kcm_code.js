// One switch for a page's folded code. What the reader chose holds on every page.
(() => {
  "use strict";
  const KEY = "kcm-all-code";
  const folds = [...document.querySelectorAll("details.hide.above-input")]
    .filter((fold) => !fold.closest(".tag_solution"));
  const title = document.querySelector("article h1");
  if (!folds.length || !title) return;

  const button = document.createElement("button");
  button.type = "button";
  button.className = "kcm-all-code";
  button.textContent = "Show all code";

  const open = () => button.getAttribute("aria-pressed") === "true";
  function show(all) {
    button.setAttribute("aria-pressed", all);
    for (const fold of folds) fold.open = all;
  }
  button.addEventListener("click", () => {
    show(!open());
    try { localStorage.setItem(KEY, open()); } catch { /* private browsing: this page only */ }
  });

  let all = false;
  try { all = localStorage.getItem(KEY) === "true"; } catch { /* as above */ }
  show(all);
  title.after(button);
})();
