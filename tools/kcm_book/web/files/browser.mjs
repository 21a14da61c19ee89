// The panel's view of the package: a list of the modules, a search for a definition, and one file.
import { make } from "../editor/page.mjs";
import { showFile, showNotices } from "./file.mjs";
import { Source } from "./source.mjs";
import { isVisible } from "./visible.mjs";

/** @typedef {{at?: string, module: string, name?: string}} Target */

/** Returns the module of the exported cell that is closest to the middle of the window. */
function nearestModule() {
  /** @param {Element} badge */
  const distance = (badge) => Math.abs(badge.getBoundingClientRect().top - innerHeight / 2);
  const badges = [...document.querySelectorAll(".cell > .kcm-export > code:first-child")]
    .filter((badge) => isVisible(badge) && badge.textContent.endsWith(".py"));
  return badges.sort((a, b) => distance(a) - distance(b))[0]?.textContent.replace(".py", "");
}

/**
 * @param {HTMLSelectElement} select
 * @param {string[][]} options Each has a label and a value.
 */
function setOptions(select, options) {
  const current = [...select.options].map(({ text, value }) => [text, value]);
  if (String(current) !== String(options)) select.replaceChildren(...options.map(([text, value]) => new Option(text, value)));
}

export class FileBrowser {
  root = make("div", "", "kcm-file-browser");
  #modules = document.createElement("select");
  #names = document.createElement("select");
  #caption = make("span");
  #toEnd = make("button", "Show it at the end of this page");
  #scroller = make("div", "", "highlight");
  #pre = make("pre");
  #notices = make("div");
  #source = new Source(this.root, (listing, status) => {
    this.#files = listing?.files ?? [];
    showNotices(this.#notices, listing, status);
    if (this.#target) this.#goTo(this.#target);
    else this.#render();
    this.#target = undefined;
  });
  /** @type {Target | undefined} Where to go when the files arrive. */
  #target;
  /** @type {import("./source.mjs").File[]} */
  #files = [];
  #module = nearestModule();

  constructor() {
    this.#modules.ariaLabel = "Module";
    this.#names.ariaLabel = "Definition";
    Object.assign(this.#scroller, { tabIndex: 0, role: "region" });
    this.#scroller.append(this.#pre);
    const choices = make("div", "", "kcm-file-choices");
    choices.append(this.#modules, this.#names);
    const caption = make("p");
    caption.append(this.#caption, " ", this.#toEnd);
    this.#toEnd.hidden = true;
    this.root.append(choices, caption, this.#scroller, this.#notices);

    this.#modules.addEventListener("change", () => this.#goTo({ module: this.#modules.value }));
    this.#names.addEventListener("change", () => {
      const [module, name] = this.#names.value.split(" ");
      if (name) this.#goTo({ module, name });
    });
    this.#toEnd.addEventListener("click", () => {
      this.#modules.focus();
      this.show();
    });
  }

  /** @param {Target} [target] */
  show(target) {
    this.#source.at = target?.at;
    this.#target = target;
    return this.#source.update();
  }

  /** @param {Target} target */
  #goTo({ module, name = "" }) {
    this.#module = module;
    const number = this.#render()?.lines[name];
    this.#names.value = `${module} ${name}`;
    if (!this.#names.value) this.#names.selectedIndex = 0;
    this.#pre.querySelector(".kcm-found")?.classList.remove("kcm-found");
    this.#scroller.scrollTop = 0;
    if (!number) return;
    const line = this.#pre.children[number - 1];
    line.classList.add("kcm-found");
    // scrollIntoView would move the article too.
    this.#scroller.scrollTop = line.getBoundingClientRect().top - this.#pre.children[0].getBoundingClientRect().top;
  }

  #render() {
    const files = this.#files;
    const file = files.find(({ name }) => name === this.#module) ?? files.at(0);
    if (!file) return undefined;
    setOptions(this.#modules, files.map(({ name, edited }) => [`${name}.py${edited ? " (edited)" : ""}`, name]));
    this.#modules.value = file.name;
    const names = files.flatMap(({ name: module, lines }) => Object.keys(lines)
      .filter((name) => !name.includes("."))
      .map((name) => [name, `${module} ${name}`]));
    setOptions(this.#names, [["Find a definition", ""], ...names.sort(([a], [b]) => a.localeCompare(b))]);
    const { at } = this.#source;
    const marks = file.mine.length ? " Your lines have a green bar." : "";
    this.#caption.textContent = `Your package at ${at ? `the cell ${at}` : "the end of this page"}.${marks}`;
    this.#toEnd.hidden = !at;
    this.#scroller.ariaLabel = `${file.name}.py`;
    showFile(this.#pre, file);
    return file;
  }
}
