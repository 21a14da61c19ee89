// Loads the file view when the reader opens one of a chapter's finished files.
import { importBundle } from "../bundles.mjs";

/** @param {boolean} hasEdits */
function introduce(hasEdits) {
  const words = document.querySelector(".kcm-with-edits");
  if (words) words.textContent = hasEdits ? "with your edits" : "without your edits";
}

export function watchFinishedFiles() {
  introduce(location.protocol !== "file:");
  for (const fold of /** @type {NodeListOf<HTMLDetailsElement>} */ (document.querySelectorAll(".kcm-files details[data-module]"))) {
    fold.addEventListener("toggle", async () => {
      if (!fold.open) return;
      /** @type {typeof import("./main.mjs") | undefined} */
      const bundle = await importBundle("files").catch(() => undefined);
      introduce(Boolean(bundle));
      bundle?.showFinishedFile(fold);
    });
  }
}
