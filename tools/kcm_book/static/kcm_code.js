// Opens a page's folds: those around the target of a link, and all code with one switch. What the
// reader chose for that switch holds on every page.
(() => {
  "use strict";
  const KEY = "kcm-all-code";

  // Not every browser opens a fold for a link into it, and none does for printing.
  function openTarget() {
    const target = document.getElementById(location.hash.slice(1));
    let fold;
    while ((fold = target?.closest("details:not([open])"))) {
      fold.open = true;
      target.scrollIntoView();
    }
  }
  openTarget();
  addEventListener("hashchange", openTarget);

  // A search result that quotes folded text names the fold by its position in the section.
  function openQuoted() {
    const position = new URLSearchParams(location.search).get("fold");
    const section = document.getElementById(location.hash.slice(1));
    let fold = section?.querySelectorAll("details:not(.kcm-removed-list)")[position]; // the editor adds those
    for (; fold; fold = fold.parentElement.closest("details")) fold.open = true;
  }
  addEventListener("DOMContentLoaded", openQuoted); // after the switch below has set its folds
  addEventListener("beforeprint", () => document.querySelectorAll(".kcm-appendix").forEach((fold) => { fold.open = true; }));

  const folds = [...document.querySelectorAll("details.hide.above-input, #supporting-code > details")]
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
