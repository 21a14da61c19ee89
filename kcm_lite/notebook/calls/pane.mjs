// The pane that shows the selected call's Python and, on request, upstream's Go.
import { button, link, make, paragraph } from "./elements.mjs";
import { goCalls } from "./go_calls.mjs";
import { forgetGoFile, goFile } from "./go_files.mjs";
import { keepingLines, listing, scrollToLine, sourceBox } from "./listing.mjs";
import { Marks } from "./marks.mjs";
import { GO, PYTHON } from "./tokens.mjs";

/** @typedef {Record<"name" | "fullName" | "file" | "url" | "python" | "module" | "note", string> & { keywords: string[] }} About */
/** @typedef {{ about: About, path: number, sites: number, times?: string, partial?: boolean }} Line */
/**
 * @typedef {object} Recording
 * @property {string[]} sources The Python functions.
 * @property {[firstLine: number, firstStatement: number][]} starts For each source, a line number and an index.
 * @property {About[]} functions
 * @property {[child: number, listing: number, line: number][][]} sites The lines that led to a call's children.
 * @property {[source: number, skipped: number[]][][]} paths The functions of a call, with the lines that did not run.
 * @property {{ release: string, files: string, license: string }} upstream
 */

export class Pane {
  element = make("div", "detail");
  #python = make("div", "side");
  #go = make("div", "side");
  #goHeading = make("p");
  #goStatus = make("p");
  #goButton = button("Show the Go", () => this.#toggleGo());
  #growButton = button("Show all lines", () => this.#toggleHeight());
  #fillButton = button("Fill the window", () => this.#toggleWindow());
  // Only a modal dialog can extend beyond a notebook's output area.
  #window = make("dialog", "window");
  #content = make("div", "content");
  #marks = new Marks();
  #showsGo = false;
  /** @type {(() => void) | undefined} Marks the Go that is shown. */
  #markGo;
  #recording;
  #line;

  /**
   * @param {Recording} recording
   * @param {Line} line
   */
  constructor(recording, line) {
    this.#recording = recording;
    this.#line = line;
    this.#goStatus.setAttribute("aria-live", "polite");
    this.#goButton.title = `Your browser downloads the Go from ${new URL(recording.upstream.files).host}`;
    this.#go.append(this.#goHeading, this.#goStatus);
    const bar = make("div", "bar");
    bar.append(this.#goButton, this.#fillButton, this.#growButton);
    const sides = make("div", "sides");
    sides.append(this.#python, this.#go);
    this.#content.append(bar, this.#marks.element, sides);
    this.element.append(this.#content, this.#window);
    this.#window.setAttribute("aria-label", "Source of the selected call");
    this.#window.addEventListener("cancel", () => this.#toggleWindow());
    // The site's theme turns the page on the left and right arrows.
    this.element.addEventListener("keydown", (event) => {
      if (event.key.startsWith("Arrow")) event.stopPropagation();
    });
    this.#drawPython();
    this.#drawGo();
  }

  /** @param {Line} line */
  show(line) {
    if (line === this.#line) return;
    const isSameFunction = line.about === this.#line.about;
    const scrollTop = this.#python.lastElementChild?.scrollTop;
    this.#line = line;
    this.#drawPython();
    // Two calls of one function are easiest to compare if its code stays in place.
    if (isSameFunction) {
      this.#python.lastElementChild?.scrollTo({ top: scrollTop });
      this.#markGo?.();
    } else {
      this.#drawGo();
      this.scrollToFirstStatement();
    }
  }

  scrollToFirstStatement() {
    const { paths, starts } = this.#recording;
    const [[source]] = paths[this.#line.path];
    const [, firstStatement] = starts[source];
    scrollToLine(this.#python.querySelector(".kcm-calls-listing")?.children[firstStatement]);
  }

  #toggleWindow() {
    const fills = !this.#window.open;
    keepingLines(this.element, () => {
      this.#fillButton.textContent = fills ? "Back to the tree" : "Fill the window";
      this.#growButton.hidden = fills;
      (fills ? this.#window : this.element).prepend(this.#content);
      if (fills) this.#window.showModal();
      else this.#window.close();
    });
    this.#fillButton.focus();
  }

  #toggleGo() {
    this.#showsGo = !this.#showsGo;
    keepingLines(this.element, () => this.element.toggleAttribute("data-go", this.#showsGo));
    this.#goButton.textContent = this.#showsGo ? "Hide the Go" : "Show the Go";
    this.#drawGo();
    this.#goButton.scrollIntoView({ block: "nearest" });
  }

  #toggleHeight() {
    const isGrown = this.element.toggleAttribute("data-grown");
    this.#growButton.textContent = isGrown ? "Show fewer lines" : "Show all lines";
  }

  #drawPython() {
    const { about, path, times, partial } = this.#line;
    const { sources, starts, paths, functions } = this.#recording;
    const call = times ? "the first of these calls" : "this call";
    let legend = `Every statement ran in ${call}.`;
    if (partial) legend = "Only part of this call was recorded. Dimmed lines did not run in that part.";
    else if (paths[path].some(([, skipped]) => skipped.length)) legend = `Dimmed lines did not run in ${call}.`;
    const listings = paths[path].map(([source, skipped]) => listing(sources[source], PYTHON, starts[source][0], skipped));
    this.#python.replaceChildren(
      paragraph("Python: ", make("span", "name", about.python), ` in ${about.module}`),
      make("p", "aside", about.note ? `${about.note}. ${legend}` : legend),
      sourceBox(`Source of ${about.python}`, listings),
    );
    const marks = this.#recording.sites[this.#line.sites]
      .map(([child, position, index]) => ({ name: functions[child].name, line: listings[position].children[index] }))
      .filter(({ line }) => line); // the source can be unavailable
    this.#marks.list(marks.map(({ name }) => name));
    this.#marks.set("Python", marks);
  }

  async #drawGo() {
    const { fullName, file, url } = this.#line.about;
    const { release, files, license } = this.#recording.upstream;
    const fileLink = Object.assign(link(file.replace(/.*\//, ""), url), { title: file });
    this.#goHeading.replaceChildren("Go: ", make("span", "name", fullName), " in ", fileLink);
    this.#goStatus.nextElementSibling?.remove();
    this.#goStatus.replaceChildren();
    this.#marks.clear("Go");
    this.#markGo = undefined;
    if (!this.#showsGo) return;

    this.#goStatus.append(`Downloading from ${new URL(files).host}…`);
    const download = await goFile(files + file);
    if (!this.#goHeading.contains(fileLink)) return; // the reader has moved on
    if ("problem" in download) return this.#report(download.problem, files + file);
    const found = download.functions.get(fullName);
    if (!found) return this.#report(`The downloaded file has no function ${fullName}.`, files + file);

    const { first, last, source, body } = found;
    fileLink.hash = `L${first}-L${last}`;
    fileLink.append(first === last ? `, line ${first}` : `, lines ${first} to ${last}`);
    const credit = make("span", "aside", `Kubernetes ${release}. ${download.copyright} `);
    this.#goStatus.replaceChildren(credit, link("Apache License 2.0", license));
    const code = listing(source, GO, first);
    this.#go.append(sourceBox(`Go source of ${fullName}`, [code]));
    scrollToLine(code.children[body.findIndex(Boolean)]);
    this.#markGo = () => {
      const { sites, functions } = this.#recording;
      const children = sites[this.#line.sites].map(([child]) => functions[child]);
      this.#marks.set("Go", children.flatMap((child) =>
        goCalls(download.functions, found, child).map((index) => ({ name: child.name, line: code.children[index] }))));
    };
    this.#markGo();
  }

  /**
   * @param {string} problem
   * @param {string} url
   */
  #report(problem, url) {
    this.#goStatus.replaceChildren(make("span", "error", problem), " Use the link above to read it on GitHub.");
    const bar = make("div", "bar");
    bar.append(button("Try again", () => {
      this.#goButton.focus({ preventScroll: true }); // this button is about to be removed
      forgetGoFile(url);
      this.#drawGo();
    }));
    this.#go.append(bar);
  }
}
