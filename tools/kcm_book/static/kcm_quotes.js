// Finds the passage of a page that a search result quotes, and the section that has it.
//
// Sphinx's index knows only which pages have a word's stem, such as "dirti". `read` divides such a
// page into sections and lines. `quote` then returns a line with "dirty" and its section, "A work
// queue". The search page downloads each result's page anyway, so the index needs no sections.
(() => {
  "use strict";
  /**
   * @typedef {{ text: string, isHeading: boolean, isCode: boolean, fold: number }} Line
   *   `fold` is the position of the line's closed fold among those of its section, or -1.
   * @typedef {{ id: string, title: string, lines: Line[] }} Section
   * @typedef {{ sections: Section[], byId: Map<string, Section | undefined> }} Page
   * @typedef {{ word: string, stem: string }} Word
   * @typedef {{ section: Section, fold: number, text: string, hasAllWords: boolean, rank: number[] }} Quote
   */
  const LENGTH = 240;
  const LEAD = 80; // characters before the match
  const SHORT_LINE = 80;
  const MOST_LINES = 3;
  // An entry of the glossary or the API reference counts as a section.
  const SECTION = "section[id], dt[id], dt[id] + dd";
  const HEADING = "h1, h2, h3, h4, h5, h6, dt[id]";
  const LETTER = "[\\p{L}\\p{N}]";

  /** @param {string} text */
  const tidy = (text) => text.replace(/\s+/g, " ").trim();

  /** @param {Element} element @returns {Element | null} The element with the ID of its section. */
  function rootOf(element) {
    const root = element.closest(SECTION);
    return root?.matches("dd") ? root.previousElementSibling : root;
  }

  /** @param {Element} article @param {string} blocks */
  function textOfBlocks(article, blocks) {
    /** @type {{ block: Element, text: string }[]} */
    const found = [];
    const texts = article.ownerDocument.createTreeWalker(article, NodeFilter.SHOW_TEXT);
    while (texts.nextNode()) {
      const { data, parentElement } = /** @type {Text} */ (texts.currentNode);
      const block = parentElement?.closest(blocks) ?? article;
      const last = found.at(-1);
      if (last?.block === block) last.text += data;
      else found.push({ block, text: data });
    }
    return found.filter(({ text }) => text.trim());
  }

  /** @param {Element} block @param {Element} root */
  function foldOf(block, root) {
    const start = block.closest("summary")?.parentElement?.parentElement ?? block; // a summary is visible
    const fold = start.closest("details:not([open])");
    // A fold around the whole section opens with any link to it.
    return fold ? [...root.querySelectorAll("details")].findIndex((each) => each === fold) : -1;
  }

  /** @param {Element} block @param {string} text */
  function linesOfCode(block, text) {
    // The editor hides most of the lines that a cell repeats from an earlier version, except for headings.
    const about = block.closest(".cell_input")?.closest(".cell")?.querySelector("[data-about]")?.getAttribute("data-about");
    const repeated = new Set(about ? JSON.parse(about).before.split("\n") : []);
    return text.split("\n").filter((line) => !repeated.has(line) || /^\s*(async def|def|class) /.test(line));
  }

  /**
   * @param {string} html
   * @param {{ omitted: string, blocks: string }} selectors See search.py.
   * @returns {Page} The first section is the one with the page's title.
   */
  function read(html, { omitted, blocks }) {
    const page = new DOMParser().parseFromString(html, "text/html");
    const article = page.querySelector("article") ?? page.body;
    for (const part of article.querySelectorAll(omitted)) {
      const emptyFolds = [...part.querySelectorAll("details")].map((fold) => fold.cloneNode());
      part.replaceWith(" ", ...emptyFolds); // so that the other folds keep their positions
    }
    /** @type {Map<Element | null, Section>} */
    const sections = new Map();
    for (const { block, text } of textOfBlocks(article, blocks)) {
      const root = rootOf(block);
      if (!root) continue;
      const section = sections.get(root) ?? { id: root.id, title: tidy(text), lines: [] };
      sections.set(root, section);
      const traits = { isHeading: block.matches(HEADING), isCode: block.matches("pre"), fold: foldOf(block, root) };
      const lines = (traits.isCode ? linesOfCode(block, text) : [text]).map(tidy).filter(Boolean);
      section.lines.push(...lines.map((line) => ({ text: line, ...traits })));
    }
    const byId = new Map([...article.querySelectorAll("[id]")].map((each) => [each.id, sections.get(rootOf(each))]));
    return { sections: [...sections.values()], byId };
  }

  /** @param {string} word @returns {string} A pattern for its singular and its plural. */
  const inflected = (word) => `${word.replace(/(?<=..[^s])s$/, "").replace(/y$/, "(?:y|ie)")}(?:e?s)?`;

  /** @param {string} pattern */
  const whole = (pattern) => new RegExp(`(?<!${LETTER})${pattern}(?!${LETTER})`, "iu");

  /** @param {Word} word @returns {RegExp} Matches what a word shares with its stem, such as "dirt". */
  function related({ word, stem }) {
    const end = [...word].findIndex((letter, i) => letter !== [...stem][i]);
    return new RegExp(end > 0 ? word.slice(0, end) : word, "iu");
  }

  /** @param {Line[]} lines @param {number} first @param {number} match Its position in the first line. */
  function passage(lines, first, match) {
    let { text } = lines[first];
    for (const next of lines.slice(first + 1, first + MOST_LINES)) {
      if (text.length >= SHORT_LINE || next.fold !== lines[first].fold) break;
      text += `\n${next.text}`;
    }
    if (text.length <= LENGTH) return text;
    const start = match > LEAD ? text.lastIndexOf(" ", match - LEAD) + 1 : 0;
    const end = text.indexOf(" ", Math.max(start + LENGTH, match));
    return `${start ? "… " : ""}${end < 0 ? text.slice(start) : `${text.slice(start, end)} …`}`;
  }

  /** @param {number[]} a @param {number[]} b @returns {boolean} Whether `a` wins at the first difference. */
  const isBetter = (a, b) => (a.map((value, i) => value - b[i]).find(Boolean) ?? 0) > 0;

  /**
   * @param {Section[]} sections
   * @param {Word[]} words Those of the query, which have only letters, digits and underscores.
   * @returns {Quote | undefined} The best passage, unless none has one of the words.
   */
  function quote(sections, words) {
    const patterns = words.map((each) => ({ exact: whole(inflected(each.word)), loose: related(each), weight: each.word.length }));
    const phrase = whole(words.map(({ word }) => inflected(word)).join(`(?:(?!${LETTER}).){1,3}`));
    /** @param {string} text A long word says more than a short one, so each counts by its length. */
    const coverage = (text) => patterns.reduce((sum, { exact, loose, weight }) =>
      sum + weight * (exact.test(text) ? 3 : loose.test(text) ? 2 : 0), 0);
    /** @type {Quote | undefined} */
    let best;
    for (const section of sections) {
      const matches = [...section.lines.entries()].filter(([, { text }]) => patterns.some(({ loose }) => loose.test(text)));
      for (const [index, line] of matches) {
        const positions = [phrase, ...patterns.flatMap(({ exact, loose }) => [exact, loose])].map((each) => line.text.search(each));
        for (const position of new Set(positions.filter((each) => each >= 0))) {
          const text = passage(section.lines, index, position);
          const hasAllWords = patterns.every(({ exact }) => exact.test(text));
          const isTitle = line.isHeading && phrase.test(line.text);
          const rank = [coverage(text), line.fold < 0, phrase.test(text), isTitle, !line.isCode, matches.length].map(Number);
          if (!best || isBetter(rank, best.rank)) best = { section, fold: line.fold, text, hasAllWords, rank };
        }
      }
    }
    return best;
  }

  Object.assign(window, { kcmQuotes: { read, quote } });
})();
