// What the theme's drawers and the book's tables need on a narrow screen.
(() => {
  "use strict";
  // A link to this page does not load another, so its drawer would stay open and cover the target.
  for (const drawer of document.querySelectorAll("dialog[id$='sidebar-modal']")) {
    drawer.addEventListener("click", ({ target }) => {
      if (/** @type {Element} */ (target).closest("a[href]")) /** @type {HTMLDialogElement} */ (drawer).close();
    });
  }

  // More than three columns do not fit, so kcm_book.css shows each row as a card with labels.
  for (const table of document.querySelectorAll("table.kcm-lookup:has(th:nth-child(4))")) {
    const headings = table.querySelectorAll("th");
    for (const cell of table.querySelectorAll("td")) cell.dataset.label = headings[cell.cellIndex].textContent;
    table.classList.add("kcm-cards");
  }
})();
