// Splits Python and Go into tokens. A tree in a notebook cannot load the site's highlighter.

/** @typedef {{ kind: string, text: string }} Token Plain code has an empty kind. */

/**
 * @param {RegExp} comment
 * @param {RegExp} string
 * @param {string} keywords
 */
function grammar(comment, string, keywords) {
  const kinds = {
    comment: comment.source,
    string: string.source,
    keyword: `(?<![\\w.])(?:${keywords.split(/\s+/).join("|")})\\b`,
    number: /\b\d[\w.]*/.source,
    function: /\b\w+(?=\()/.source,
  };
  const groups = Object.entries(kinds).map(([kind, pattern]) => `(?<${kind}>${pattern})`);
  return new RegExp(groups.join("|"), "g");
}

export const PYTHON = grammar(
  /#.*/,
  /(?:\b[bfr]{1,2})?(?:"""[^]*?"""|'''[^]*?'''|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*')/,
  `False None True and as assert async await break class continue def del elif else except finally
   for from global if import in is lambda nonlocal not or pass raise return try while with yield`,
);

export const GO = grammar(
  /\/\/.*|\/\*[^]*?\*\//,
  /`[^`]*`|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'/,
  `break case chan const continue default defer else fallthrough false for func go goto if
   interface map nil range return select struct switch true type var`,
);

/**
 * Returns the tokens of each line. A string or a comment that spans lines has a token on each.
 * @param {string} source
 * @param {RegExp} language
 */
export function tokenize(source, language) {
  /** @type {Token[][]} */
  const lines = [[]];
  /** @type {(kind: string, text: string) => void} */
  const add = (kind, text) => {
    for (const [index, piece] of text.split("\n").entries()) {
      if (index) lines.push([]);
      if (piece) lines[lines.length - 1].push({ kind, text: piece });
    }
  };
  let position = 0;
  for (const match of source.matchAll(language)) {
    add("", source.slice(position, match.index));
    for (const [kind, text] of Object.entries(match.groups ?? {})) {
      if (text) add(kind, text);
    }
    position = match.index + match[0].length;
  }
  add("", source.slice(position));
  return lines;
}
