// Compares a cell's text with the definitions that it replaces.
const CONTEXT = 1; // unchanged lines that stay visible next to a change
const SHORTEST_FOLD = 4;

/**
 * @typedef {{next: number, text: string}} Removal An old line, and the index of the line after it.
 * @typedef {{first: number, length: number}} Fold
 * @typedef {object} Diff
 * @property {boolean[]} changed
 * @property {boolean[]} indented Which of the changed lines differ only in their indentation.
 * @property {Removal[]} removed
 */

/**
 * Returns the value of pairing two lines, which is higher if their indentation is the same too.
 * @param {string} old
 * @param {string | undefined} line
 */
function similarity(old, line) {
  if (!old || old.trimStart() !== line?.trimStart()) return 0;
  return old === line ? 2 : 1;
}

/**
 * Finds the lines that are missing from the most valuable common subsequence.
 * @param {string} before If it is empty, the cell replaces nothing, and has no marks.
 * @param {string} text
 * @returns {Diff}
 */
export function compare(before, text) {
  if (!before) return { changed: [], indented: [], removed: [] };
  const old = before.split("\n");
  const now = text.split("\n");
  const common = Array.from({ length: old.length + 1 }, () => new Uint16Array(now.length + 1));
  for (let i = old.length - 1; i >= 0; i--) {
    for (let j = now.length - 1; j >= 0; j--) {
      const paired = common[i + 1][j + 1] + similarity(old[i], now[j]);
      common[i][j] = Math.max(paired, common[i + 1][j], common[i][j + 1]);
    }
  }
  const changed = now.map(Boolean);
  const indented = now.map(() => false);
  const removed = [];
  for (let i = 0, j = 0; i < old.length;) {
    const value = similarity(old[i], now[j]);
    if (value && common[i][j] === common[i + 1][j + 1] + value) {
      indented[j] = old[i] !== now[j];
      changed[j] = indented[j];
      i++;
      j++;
    } else if (j < now.length && common[i + 1][j] < common[i][j + 1]) {
      j++;
    } else {
      if (old[i]) removed.push({ next: j, text: old[i] });
      i++;
    }
  }
  return { changed, indented, removed };
}

/**
 * Returns the long runs of unchanged lines.
 * @param {string} text
 * @param {Diff} diff
 * @returns {Fold[]}
 */
export function foldsOf(text, { changed, removed }) {
  const pattern = text.split("\n").map((line, i) => {
    const isHeading = /^\s*(async def|def|class) /.test(line);
    const isAtRemoval = removed.some(({ next }) => next === i || next === i + 1);
    const isAtChange = changed.slice(Math.max(i - CONTEXT, 0), i + CONTEXT + 1).includes(true);
    return isHeading || isAtRemoval || isAtChange ? " " : "x";
  });
  return [...pattern.join("").matchAll(/x+/g)]
    .map((run) => ({ first: run.index, length: run[0].length }))
    .filter(({ length }) => length >= SHORTEST_FOLD);
}
