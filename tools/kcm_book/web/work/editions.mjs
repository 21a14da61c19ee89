// The book's own notebooks, now and in each release, which work.py puts into the site.
import { strFromU8, unzipSync } from "fflate";

/**
 * @import { Notebook } from "./notebooks.mjs"
 * @typedef {{ id: string, stamp: string, file: string }} Edition
 */

const EMBEDDINGS = "embeddings.json";

export class Editions {
  /** @type {Map<Edition, Map<number, Notebook>>} */
  #notebooks = new Map();
  /** @type {Map<Edition, Record<string, Uint8Array>>} */
  #archives = new Map();
  #download;

  /** @param {(name: string) => Promise<Uint8Array>} download */
  static async open(download) {
    return new Editions(JSON.parse(strFromU8(await download("editions.json"))), download);
  }

  /** @param {Edition[]} all Newest first. @param {(name: string) => Promise<Uint8Array>} download */
  constructor(all, download) {
    this.all = all;
    this.current = all[0];
    this.#download = download;
  }

  /** Returns the editions that a draft's stamp can mean. @param {string} stamp */
  withStamp(stamp) {
    return this.all.filter((edition) => stamp === edition.id || stamp === edition.stamp);
  }

  /** @param {string} release A commit, or "current". */
  ofRelease(release) {
    return /** @type {Edition} */ (this.all.find(({ file }) => file === `${release}.zip`));
  }

  /** Returns an edition's notebooks by chapter. @param {Edition} edition */
  async notebooks(edition) {
    let notebooks = this.#notebooks.get(edition);
    if (!notebooks) {
      const files = Object.entries(await this.#files(edition)).filter(([name]) => name.endsWith(".ipynb"));
      notebooks = new Map(files.map(([name, content]) => [parseInt(name), JSON.parse(strFromU8(content))]));
      this.#notebooks.set(edition, notebooks);
    }
    return notebooks;
  }

  /** Returns the path and the content of each image that the current notebooks show. */
  async images() {
    const files = Object.entries(await this.#files(this.current));
    return files.filter(([name]) => !name.endsWith(".ipynb") && name !== EMBEDDINGS);
  }

  /** Returns the Markdown of each image, and HTML that has its content. @returns {Promise<[string, string][]>} */
  async embeddings() {
    const files = await this.#files(this.current);
    return Object.entries(JSON.parse(strFromU8(files[EMBEDDINGS])));
  }

  /** @param {Edition} edition */
  async #files(edition) {
    const files = this.#archives.get(edition) ?? unzipSync(await this.#download(edition.file));
    this.#archives.set(edition, files);
    return files;
  }
}
