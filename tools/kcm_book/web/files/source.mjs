// Keeps a view supplied with the reader's files. Python is needed only if they have edited any.
import { downloadText } from "../bundles.mjs";
import { draftsOf, page } from "../editor/page.mjs";
import { isVisible } from "./visible.mjs";

/**
 * See kcm_book.in_pyodide.analysis.listing.
 * @typedef {{cell: string, chapter: number}} Address
 * @typedef {{name: string, text: string, edited: boolean, mine: number[], lines: Record<string, number>, links: Record<string, Address>}} File
 * @typedef {{files: File[], broken: (Address & {reason: string})[]}} Listing
 */

const TYPING_PAUSE = 400; // milliseconds
const WAITING = "Your latest edits will appear here when Python has finished loading or running.";
const NO_PYTHON = "Your latest edits are missing here, because Python is not available. Run a cell to try again.";
const NO_FILES = "The files could not be downloaded. Check your connection, and open them again.";

const { index, book } = page.kcmChapter.work;
const [lastCell] = index.filter(({ number }) => number === book.chapter).slice(-1);

/** @type {Listing | undefined} */
let unedited;

/** Downloads the files without the reader's edits, once. */
export async function booksFiles() {
  try {
    unedited ??= JSON.parse(await downloadText(`files-${lastCell.number}.json`));
    return unedited;
  } catch {
    return undefined;
  }
}

export class Source {
  /** @type {string | undefined} The cell at which to list the package, if not the page's last. */
  at;
  /** @type {Listing | undefined} */
  #listing;
  #answered = "";
  #updates = 0;
  #hasFailed = false;
  #root;
  #show;

  /**
   * @param {HTMLElement} root Updates pause while this element is hidden.
   * @param {(listing: Listing | undefined, status: string) => void} show
   */
  constructor(root, show) {
    this.#root = root;
    this.#show = show;
    let timer = 0;
    const follow = () => {
      clearTimeout(timer);
      timer = window.setTimeout(() => isVisible(this.#root) && this.update(), TYPING_PAUSE);
    };
    document.addEventListener("kcm-drafts", follow);
    document.addEventListener("kcm-idle", () => {
      this.#hasFailed = false;
      follow();
    });
    document.addEventListener("kcm-stopped", (event) => {
      this.#hasFailed = /** @type {CustomEvent} */ (event).detail.failed;
      follow();
    });
  }

  async update() {
    const update = ++this.#updates;
    const drafts = draftsOf(index.filter(({ number, kind }) => number <= lastCell.number && ["package", "blank"].includes(kind)));
    const question = { asks: "files", cell: this.at ?? lastCell.id, drafts };
    if (JSON.stringify(question) === this.#answered) return this.#show(this.#listing, "");

    const needsPython = Boolean(this.at) || Object.keys(drafts).length > 0;
    if (needsPython && !this.#hasFailed) page.kcmLive.load({ does: "chapter", request: JSON.stringify({ cells: [question.cell] }) });
    const answer = await (needsPython ? page.kcmLive.query(question) : booksFiles());
    const listing = answer ?? this.#listing ?? await booksFiles();
    if (update !== this.#updates) return;
    this.#listing = listing;
    if (answer) {
      this.#answered = JSON.stringify(question);
      this.#show(listing, "");
    } else if (needsPython && listing) {
      this.#show(listing, this.#hasFailed || page.kcmLive.isIdle() ? NO_PYTHON : WAITING);
    } else {
      this.#show(listing, NO_FILES);
    }
  }
}
