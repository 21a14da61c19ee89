// Indents Python in the same way before and after CodeMirror has loaded.
//
// For example, Enter after `return x` leaves the block. If the reader then types `else:`, the line
// moves to the nearest `if` that is no deeper than the line, so a depth that they have chosen stays.
export const INDENT = "    ";

/** Matches a line up to the key that can make it dedent. */
export const DEDENTS = /^\s*([)\]}]|(else|finally)\s*:|(elif|except)\W|case\b.*:)$/;

/** @type {Map<string, string[]>} The clauses that each clause can follow. */
const FOLLOWS = new Map([
  ["elif", ["if", "elif"]],
  ["else", ["if", "elif", "for", "while", "except"]],
  ["except", ["try", "except"]],
  ["finally", ["try", "except", "try-else"]],
  ["case", ["case"]],
]);
const LEAVES_BLOCK = ["return", "raise", "pass", "break", "continue"];
const TOKEN = new RegExp([
  /(?<indentation>(?<![^\n])[ \t\xa0]+)/,
  /(?<comment>#[^\n]*)/,
  /(?<long>"""|''')(?:\\[^]|[^\\])*?(?:\k<long>|(?<unclosed>\\?$))/,
  /(?<short>["'])(?:\\[^]|[^\\\n])*?(?:\k<short>|(?=\n)|\\?$)/,
  /\\\n|\n|[\p{L}\w]+|\S/u,
].map(({ source }) => source).join("|"), "gu");

/**
 * @typedef {{ keyword: string, indent: number, hasColon?: boolean, breaks?: boolean }} Statement
 * @typedef {{ outer: number, inner?: number }} Bracket The depths of its own line and of its items.
 * @typedef {{ from: number, to: number, insert: string }} Change
 */

/** @param {Statement} statement */
const isLoop = ({ keyword }) => keyword === "for" || keyword === "while";

/** @param {string} line */
function depthOf(line) {
  let depth = 0;
  for (const space of line.slice(0, line.search(/\S|$/))) depth += space === "\t" ? INDENT.length - depth % INDENT.length : 1;
  return depth;
}

/** Returns the last line up to a position. @param {string} text */
export const lineBefore = (text, end = text.length) => text.slice(text.lastIndexOf("\n", end - 1) + 1, end);

/**
 * Returns a statement, followed by those that enclose it.
 * @param {Statement[]} statements The same for the statement above it.
 * @param {string} keyword
 * @param {number} indent
 */
function withStatement(statements, keyword, indent) {
  const isInTry = keyword === "else" && statements.some((each) => each.indent === indent && each.keyword === "except");
  return [{ keyword: isInTry ? "try-else" : keyword, indent }, ...statements.filter((each) => each.indent < indent)];
}

/** Returns what is still open at the end of some code, innermost first. @param {string} code */
function scan(code) {
  /** @type {Statement[]} */
  let statements = [];
  /** @type {Bracket[]} */
  const brackets = [];
  let last = "\n";
  let isInString = false;
  for (const { 0: token, index, groups = {} } of code.matchAll(TOKEN)) {
    if (groups.indentation || groups.comment || token === "async") continue;
    const line = lineBefore(code, index);
    if (token !== "\n") {
      if (brackets.length && last === "\n") brackets[0].inner = depthOf(line);
      else if (brackets.length) brackets[0].inner ??= line.length;
      else if (last === "\n") statements = withStatement(statements, token, depthOf(line));
    }
    if (token === ":" && !brackets.length) statements[0].hasColon = true;
    const loop = token === "break" && statements.find(isLoop);
    if (loop) loop.breaks = true;
    if ("([{".includes(token)) brackets.unshift({ outer: depthOf(line) });
    if (")]}".includes(token)) brackets.shift();
    isInString = groups.unclosed !== undefined;
    last = token;
  }
  return { statements, bracket: brackets.at(0), last, isInString };
}

/**
 * Returns the depth of the line that Enter starts.
 * @param {string} before All code before the cursor.
 * @param {string} rest The rest of the cursor's line.
 */
export function nextIndent(before, rest) {
  const line = lineBefore(before);
  if (!line.trim()) return depthOf(line + rest);
  return ownIndent(`${before}\n`, " ".repeat(depthAfter(before)) + rest.trimStart());
}

/** @param {string} code */
function depthAfter(code) {
  const { statements: [statement, parent], bracket, last, isInString } = scan(code);
  const depth = depthOf(lineBefore(code));
  if (isInString || last === "\n" || !statement) return depth;
  if (bracket && last === ":") return depth + INDENT.length;
  if (bracket) return bracket.inner ?? bracket.outer + INDENT.length;
  if (last === ":" || last === "\\") return statement.indent + INDENT.length;
  return parent && LEAVES_BLOCK.includes(statement.keyword) ? parent.indent : statement.indent;
}

/**
 * Returns the depth that a line should have. Only a clause or a closing bracket changes it.
 * @param {string} above All code before the line.
 * @param {string} line
 */
export function ownIndent(above, line) {
  const { statements, bracket, last, isInString } = scan(above);
  const depth = depthOf(line);
  if (isInString || last !== "\n") return depth;
  if (bracket) return /^\s*[)\]}]/.test(line) ? bracket.outer : depth;
  const keyword = line.match(/[\p{L}\w]+|\S/u)?.[0] ?? "";
  const clauses = statements.filter(({ hasColon }) => hasColon); // `match` and `case` can also be variables
  // The first case of a nested `match` is already in its place.
  if (keyword === "case" && (!/^\s*case\s*[^\s=.:].*:\s*$/.test(line) || clauses[0]?.keyword === "match")) return depth;
  const partners = clauses.filter((each) => each.indent <= depth && FOLLOWS.get(keyword)?.includes(each.keyword));
  // The `else` of a loop without `break` always runs, so it is more likely meant for an outer `if`.
  const partner = partners.find((each) => !isLoop(each) || each.breaks || each.indent === depth) ?? partners.at(0);
  return partner?.indent ?? depth;
}

/**
 * Returns the changes after which only spaces indent some code. Strings keep their content.
 * @param {string} code
 * @returns {Change[]}
 */
export function toSpaces(code) {
  if (!/[\t\xa0]/.test(code)) return [];
  return [...code.matchAll(TOKEN)]
    .filter(({ groups }) => /[^ ]/.test(groups?.indentation ?? ""))
    .map(({ 0: text, index }) => ({ from: index, to: index + text.length, insert: " ".repeat(depthOf(text)) }));
}
