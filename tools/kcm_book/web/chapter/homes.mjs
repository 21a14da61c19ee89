// Finds the functions in which new lines belong, after the book has split their definition.
// kcm_lite/workbook/homes.py has the same rule, with an example.

/** Returns the words of each line that has any, without its comment. @param {string[]} lines */
const codeIn = (lines) => lines.map((line) => new Set(line.split("#")[0].match(/\w+/g))).filter((words) => words.size);

/** Returns the share of words that a line has in common with its closest match. @param {Set<string>} line @param {string} text */
function similarity(line, text) {
  const shares = codeIn(text.split("\n")).map((other) => {
    const shared = [...line].filter((word) => other.has(word)).length;
    return shared / (line.size + other.size - shared);
  });
  return Math.max(...shares);
}

/**
 * Returns the names of a later version, or of those of its helpers, that have the lines around an edit.
 * @param {string} name
 * @param {Map<string, string>} later The definitions in the cell of that version.
 * @param {string} before The text of an earlier version.
 * @param {string} after That text with new lines.
 */
export function homesOf(name, later, before, after) {
  const version = later.get(name) ?? "";
  const lines = before.split("\n");
  const gone = codeIn(lines).filter((line) => similarity(line, version) < 1);
  const used = new Set(version.match(/\w+/g));
  const helpers = [...later].filter(([each, text]) => used.has(each) && gone.some((line) => similarity(line, text) === 1));

  /** @param {number} position */
  function homeAt(position) {
    const neighbors = [...codeIn(lines.slice(0, position)).slice(-1), ...codeIn(lines.slice(position)).slice(0, 1)];
    /** @param {string} text */
    const score = (text) => neighbors.reduce((sum, line) => sum + similarity(line, text), 0);
    return helpers.reduce((best, helper) => (score(helper[1]) > score(best[1]) ? helper : best), [name, version])[0];
  }

  const homes = [];
  let position = 0;
  for (const line of after.split("\n")) {
    if (line.trim() === lines[position]?.trim()) position++;
    else homes.push(homeAt(position));
  }
  return homes;
}
