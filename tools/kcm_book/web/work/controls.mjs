// The ways into the panel: the button in the page's header, Save and Load in its text, and a drop.
import { button, counted, element } from "./elements.mjs";
import { continueLink, followReader } from "./place.mjs";

/**
 * @import { Context, Panel } from "./panel.mjs"
 * @import { Chosen } from "./python.mjs"
 */

/** @param {DataTransferItem} item @returns {Chosen | []} */
function fileOrFolder(item) {
  const entry = item.webkitGetAsEntry();
  return entry?.isDirectory ? entry : item.getAsFile() ?? [];
}

/** @param {(files: Chosen[]) => void} load */
function acceptDrops(load) {
  // These listeners capture, or an editor under the pointer would insert the file's text.
  for (const type of /** @type {const} */ (["dragover", "drop"])) {
    addEventListener(type, (event) => {
      if (!event.dataTransfer?.types.includes("Files")) return;
      event.preventDefault();
      event.stopPropagation();
      if (type === "drop") load([...event.dataTransfer.items].flatMap(fileOrFolder));
    }, { capture: true });
  }
}

/** @param {Context} context @param {(lines: string[]) => void} notify */
export function addControls(context, notify) {
  const { work } = context;
  /** @type {Panel | undefined} */
  let panel;

  /** @param {(panel: Panel) => unknown} action */
  async function withPanel(action) {
    try {
      /** @type {typeof import("./panel.mjs")} */
      const module = await context.importBundle("panel");
      panel ??= new module.Panel(context, opener, picker);
    } catch (error) {
      return notify([/** @type {Error} */ (error).message]);
    }
    notify([]);
    action(panel);
  }

  /** @param {Chosen[]} files */
  function load(files) {
    if (files.length) withPanel((each) => each.load(files));
  }

  const picker = Object.assign(element("input", ""), { type: "file", multiple: true, hidden: true });
  picker.addEventListener("change", () => {
    load([...picker.files ?? []]);
    picker.value = ""; // or choosing the same file again would do nothing
  });
  acceptDrops(load);

  const opener = button("My manager", () => withPanel((each) => each.toggle()));
  opener.classList.add("kcm-opener", "d-print-none");
  opener.setAttribute("aria-expanded", "false");
  document.querySelector(".article-header-buttons")?.prepend(opener, picker);
  for (const holder of document.querySelectorAll(".kcm-save-work")) {
    holder.replaceChildren(button("Save my work", () => withPanel((each) => each.save())), button("Load", () => picker.click()));
  }
  document.addEventListener("kcm-show-files", (event) => withPanel((each) => each.open("Files", /** @type {CustomEvent} */ (event).detail)));
  document.addEventListener("kcm-show-edits", () => withPanel((each) => each.open("Edits")));

  const resume = element("p", "kcm-continue");
  function update() {
    work.displaced.forgetRestored();
    const unsaved = work.countUnsaved();
    opener.classList.toggle("kcm-unsaved", unsaved > 0);
    opener.title = unsaved ? counted(unsaved, "unsaved edit") : "";
    const link = work.book.chapter ? undefined : continueLink(work);
    if (!link) return resume.remove();
    resume.replaceChildren(link);
    document.querySelector("article h1")?.after(resume);
  }
  document.addEventListener("kcm-drafts", update);
  // Another tab can change the work, and the Back button can restore this page from memory.
  for (const type of ["storage", "pageshow"]) addEventListener(type, () => document.dispatchEvent(new Event("kcm-drafts")));
  update();
  if (work.book.chapter) followReader(work);
}
