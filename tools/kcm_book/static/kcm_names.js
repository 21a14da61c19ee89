// Corrects the accessible names of the theme's controls.
(() => {
  "use strict";
  // These labels would replace the visible text, such as what a fold contains.
  for (const control of document.querySelectorAll(".search-button-field, details.hide > summary"))
    control.removeAttribute("aria-label");
  for (const toggle of document.querySelectorAll(".bd-docs-nav summary")) {
    const { textContent } = toggle.closest("li").querySelector(".caption-text, a");
    toggle.setAttribute("aria-label", `Pages in ${textContent}`);
  }
})();
