// Downloads what the panel and saving need as soon as the reader has work to lose.
import { importBundle } from "../bundles.mjs";

/** @param {import("./work.mjs").Work} work */
export function prepareForOffline(work) {
  let hasTried = false;

  function prepare() {
    if (hasTried || !(work.drafts().size || work.notes().size)) return;
    hasTried = true;
    // The action that needs a file tries again, and reports a failure.
    Promise.allSettled([
      importBundle("panel"),
      importBundle("transfer").then((transfer) => transfer.prepare(work)),
      work.book.chapter && importBundle("files").then((files) => files.booksFiles()),
    ]);
  }

  function prepareAgain() {
    hasTried = false;
    prepare();
  }

  // The file view needs the chapter's script, which runs after this one.
  document.addEventListener("DOMContentLoaded", () => {
    document.addEventListener("kcm-drafts", prepare);
    document.addEventListener("kcm-replaced", prepareAgain); // the new text may need another edition's notebooks
    addEventListener("online", prepareAgain);
    prepare();
  });
}
