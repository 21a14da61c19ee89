// The entry point that loads with a page. It gives the cells their store, and adds the controls for
// the reader's work. The code behind those controls loads at their first use, or at the first edit.
import { importBundle } from "../bundles.mjs";
import { addControls } from "./controls.mjs";
import { changedDefinitions } from "./definitions.mjs";
import { button, element } from "./elements.mjs";
import { prepareForOffline } from "./offline.mjs";
import { Store } from "./store.mjs";
import { Verdicts } from "./verdicts.mjs";
import { listVersions } from "./versions.mjs";
import { Work } from "./work.mjs";

const store = new Store(() => localStorage);
const data = document.querySelector("#kcm-chapter script")?.textContent;
const work = data ? new Work(store, new URL(".", location.href).pathname, JSON.parse(data)) : undefined;
/** @type {{ id: string, source: string, draft?: import("./store.mjs").Draft }[]} kcm_cells.js adds this page's. */
const cells = [];

const notice = element("div", "kcm-toast d-print-none");
notice.setAttribute("role", "alert");

/** @param {string[]} lines */
function notify(lines) {
  if (!lines.length) return notice.remove();
  notice.replaceChildren(...lines.map((line) => element("p", "", line)), button("Close", () => notice.remove()));
  document.body.append(notice);
}

/** @param {MouseEvent} event @param {string} url */
async function downloadWithEdits(event, url) {
  const edited = cells.filter(({ draft }) => draft && !draft.reset);
  const hasEdits = edited.length || (work?.book.chapter && work.digests().size);
  if (!hasEdits) return;
  event.preventDefault();
  try {
    /** @type {typeof import("./transfer.mjs")} */
    const transfer = await importBundle("transfer");
    if (work) notify(await transfer.saveChapter(work));
    else await transfer.saveNotebook(url, new Map(edited.map(({ id, source }) => [id, source])));
  } catch (error) {
    notify([`The notebook with your edits was not saved. ${/** @type {Error} */ (error).message}`]);
  }
}

// The theme's download menu has the same link.
for (const link of document.querySelectorAll("a")) {
  if (/\/_sources\/.*\.ipynb$/.test(link.href)) link.addEventListener("click", (event) => downloadWithEdits(event, link.href));
}
const verdicts = work && new Verdicts(work);
if (work && verdicts) {
  verdicts.keepEarlierPasses();
  addControls({ work, verdicts, importBundle }, notify);
  prepareForOffline(work);
}
Object.assign(window, { kcmWork: { store, work, verdicts, cells, listVersions, changedDefinitions } });
