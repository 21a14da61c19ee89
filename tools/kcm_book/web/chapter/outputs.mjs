// The outputs that only the first part has: a run for the player, a file and a new widget.
import { downloadText } from "../bundles.mjs";
import { element } from "../work/elements.mjs";
import { ask, Widget } from "./page.mjs";

/** @import { Item, Message } from "./page.mjs" */

/** @type {string | undefined} */
let player;

/**
 * The markup is the site's own. The reader's run is only data, which the player inserts as text.
 * @param {HTMLElement} result
 * @param {{ title: string, beats: { say: string }[] }} run
 */
export async function showSteps(result, run) {
  const holder = result.appendChild(element("div", ""));
  holder.setAttribute("aria-live", "off"); // the player announces each step itself
  try {
    player ??= await downloadText("steps.html");
    const fragment = new Range().createContextualFragment(player);
    const data = /** @type {Element} */ (fragment.querySelector(".kcm-data"));
    data.textContent = JSON.stringify({ runs: [run], invite: run.title || run.beats[0].say });
    holder.append(fragment);
  } catch {
    holder.append(element("p", "kcm-notice", "The player could not be downloaded, so these are its steps. Run the cell again to get it."));
    holder.append(element("pre", "", run.beats.map(({ say }) => say).join("\n")));
  }
}

/** @param {HTMLElement} result @param {Item} item */
export function saveFile(result, { file, content }) {
  const bytes = Uint8Array.from(atob(content), (character) => character.charCodeAt(0));
  const href = URL.createObjectURL(new Blob([bytes], { type: "application/octet-stream" }));
  const save = Object.assign(element("a", "", `Save ${file} again`), { href, download: file });
  result.append(element("p", "", save));
  save.click();
}

/**
 * Any cell can call `explore`. A move runs the cell again, and replaces only this figure.
 * @param {HTMLElement} result
 * @param {Item} first
 * @param {(choices: object) => Message} message
 */
export function showWidget(result, first, message) {
  const position = result.querySelectorAll(".kcm-explorer").length;
  const problem = element("pre", "kcm-problem");
  let running = false;
  let moved = false;
  async function follow() {
    running = true;
    while (moved) {
      moved = false;
      /** @type {Item[]} */
      const items = [];
      await ask(message(widget.choices), { started() {}, output: (item) => items.push(item) })
        .catch((error) => items.push({ traceback: error.message }));
      const figure = items.filter(({ controls }) => controls)[position];
      problem.textContent = figure ? "" : items.at(-1)?.traceback ?? "";
      problem.hidden = !problem.textContent;
      if (figure) widget.show(figure);
    }
    running = false;
  }
  const widget = Widget.create(() => {
    moved = true;
    if (!running) follow();
    return true;
  });
  problem.hidden = true;
  result.append(widget.root);
  widget.root.append(problem);
  widget.show(first);
}
