// The pane that shows the selected call's Python and, on request, upstream's Go.
import { button, link, make, paragraph } from "./elements.mjs";
import { forgetGoFile, goFile } from "./go_files.mjs";
import { listing, sourceBox } from "./listing.mjs";
import { GO, PYTHON } from "./tokens.mjs";

/** @typedef {Record<"fullName" | "file" | "url" | "python" | "module" | "note", string>} About */
/** @typedef {{ about: About, path: number, times?: string, partial?: boolean }} Line */
/**
 * @typedef {object} Recording
 * @property {string[]} sources The Python functions.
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
  #showsGo = false;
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
    bar.append(this.#goButton, this.#growButton);
    const sides = make("div", "sides");
    sides.append(this.#python, this.#go);
    this.element.append(bar, sides);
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
    if (isSameFunction) this.#python.lastElementChild?.scrollTo({ top: scrollTop });
    else this.#drawGo();
  }

  #toggleGo() {
    this.#showsGo = this.element.toggleAttribute("data-go");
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
    const { sources, paths } = this.#recording;
    const call = times ? "the first of these calls" : "this call";
    let legend = `Every statement ran in ${call}.`;
    if (partial) legend = "Only part of this call was recorded. Dimmed lines did not run in that part.";
    else if (paths[path].some(([, skipped]) => skipped.length)) legend = `Dimmed lines did not run in ${call}.`;
    const listings = paths[path].map(([source, skipped]) => listing(sources[source], PYTHON, skipped));
    const notes = about.note ? [make("p", "aside", `${about.note}.`)] : [];
    this.#python.replaceChildren(
      paragraph("Python: ", make("span", "name", about.python), ` in ${about.module}`),
      make("p", "aside", legend),
      sourceBox(`Source of ${about.python}`, [...notes, ...listings]),
    );
  }

  async #drawGo() {
    const { fullName, file, url } = this.#line.about;
    const { release, files, license } = this.#recording.upstream;
    const fileLink = Object.assign(link(file.replace(/.*\//, ""), url), { title: file });
    this.#goHeading.replaceChildren("Go: ", make("span", "name", fullName), " in ", fileLink);
    this.#goStatus.nextElementSibling?.remove();
    this.#goStatus.replaceChildren();
    if (!this.#showsGo) return;

    this.#goStatus.append(`Downloading from ${new URL(files).host}…`);
    const download = await goFile(files + file);
    if (!this.#goHeading.contains(fileLink)) return; // the reader has moved on
    if ("problem" in download) return this.#report(download.problem, files + file);
    const found = download.functions.get(fullName);
    if (!found) return this.#report(`The downloaded file has no function ${fullName}.`, files + file);

    const { first, last, source } = found;
    fileLink.href = `${url}#L${first}-L${last}`;
    fileLink.append(first === last ? `, line ${first}` : `, lines ${first} to ${last}`);
    const credit = make("span", "aside", `Kubernetes ${release}. ${download.copyright} `);
    this.#goStatus.replaceChildren(credit, link("Apache License 2.0", license));
    this.#go.append(sourceBox(`Go source of ${fullName}`, [listing(source, GO)]));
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
