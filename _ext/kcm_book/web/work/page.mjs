// The entry point that loads with a page. It gives the cells their store, and adds the controls for
// the reader's work. The code behind those controls loads when one of them is used.
import { addControls } from "./controls.mjs";
import { button, element } from "./elements.mjs";
import { offerBookVersions, showVerdict } from "./feedback.mjs";
import { Store } from "./store.mjs";
import { Verdicts } from "./verdicts.mjs";
import { listVersions } from "./versions.mjs";
import { Work } from "./work.mjs";

const BASE = /** @type {HTMLScriptElement} */ (document.currentScript).src;
const store = new Store(() => localStorage);
const data = document.querySelector("#kcm-chapter script")?.textContent;
const work = data ? new Work(store, new URL(".", location.href).pathname, JSON.parse(data)) : undefined;
/** @type {{ id: string, source: string, draft?: import("./store.mjs").Draft }[]} kcm_cells.js adds this page's. */
const cells = [];

/** @type {Map<string, number>} A browser remembers a failed import, so a retry needs another address. */
const failures = new Map();

/** @param {string} name */
async function importBundle(name) {
  const attempt = failures.get(name) ?? 0;
  try {
    return await import(new URL(`${name}.mjs${attempt ? `?retry=${attempt}` : ""}`, BASE).href);
  } catch (cause) {
    failures.set(name, attempt + 1);
    if (location.protocol === "file:") throw new Error("This needs a web server. Run “make serve”, and open the page there.", { cause });
    throw new Error("A script could not be downloaded. Check your connection, and try again.", { cause });
  }
}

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
  const hasEdits = work?.book.chapter ? work.digests().size : edited.length;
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
if (work && verdicts) addControls({ work, verdicts, importBundle }, notify);
Object.assign(window, { kcmWork: { store, work, verdicts, cells, importBundle, listVersions, showVerdict, offerBookVersions } });
