// Finds the functions of a Go file that gofmt has formatted. tools/go_names.py runs this code too.
//
//   7  // Moor ties up a ship.
//   8  func (h *Harbor[T]) Moor(ship T) {      "Harbor.Moor" has the lines 7 to 10
//   9      h.log("}")
//  10  }
//
// A function ends on the first line after which no bracket is open, outside strings and comments.
import { GO, tokenize } from "./tokens.mjs";

/**
 * @typedef {object} GoFunction
 * @property {number} first Its first line in the file, counting from 1.
 * @property {number} last
 * @property {string} source
 * @property {string[]} body The lines of `source` without the signature, strings and comments.
 */

const DECLARATION = /^func (?:\((?:\w+ )?\*?(\w+)(?:\[[^\]]*\])?\) )?(\w+)[[(]/;

/**
 * Returns each function with its doc comment. A method's name includes its type.
 * @param {string} file
 */
export function goFunctions(file) {
  const lines = file.split("\n");
  /** @type {Map<string, GoFunction>} */
  const functions = new Map();
  let name = "";
  let start = 0;
  let openBrackets = 0;
  let inBody = false;
  /** @type {string[]} */
  let body = [];
  for (const [index, tokens] of tokenize(file, GO).entries()) {
    const code = tokens
      .filter(({ kind }) => kind !== "comment" && kind !== "string")
      .map(({ text }) => text)
      .join("");
    const declaration = DECLARATION.exec(code);
    if (declaration) {
      name = declaration.slice(1).filter(Boolean).join(".");
      start = index;
      while (lines[start - 1]?.startsWith("//")) start -= 1;
      inBody = false;
      body = Array(index - start).fill("");
    }
    if (!name) continue;
    let statements = "";
    for (const character of code.replace(/\b(?:interface|struct)\{\}/g, "")) {
      if (inBody) statements += character;
      if (character === "{" && openBrackets === 0) inBody = true;
      if ("([{".includes(character)) openBrackets += 1;
      else if (")]}".includes(character)) openBrackets -= 1;
    }
    body.push(statements.trim());
    if (openBrackets === 0) {
      const source = lines.slice(start, index + 1).join("\n");
      functions.set(name, { first: start + 1, last: index + 1, source, body });
      name = "";
    }
  }
  return functions;
}
