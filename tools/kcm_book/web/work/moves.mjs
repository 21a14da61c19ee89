// Rewrites the paths in a draft that have moved within the package. A page shows its drafts before
// Python has loaded, so this repeats the rules of kcm_lite/workbook/moves.py, which explains them.
// tests/compat/test_moves.py gives both the same cases.
import table from "../../../../kcm_lite/workbook/moves.json" with { type: "json" };

/** @type {Record<string, string>} */
const PATHS = table.paths;

const EXPORT = /^(#[ \t]*\|[ \t]*export[ \t]+)([\w.]+)/;
const FROM_IMPORT = /\bfrom[ \t]+kcm_lite\.([\w.]+)[ \t]+import\b[ \t]*(\((?:[\p{L}\w\s,]|#[^\n]*\n)*\)|(?:[\p{L}\w \t,]|\\\r?\n)*[\p{L}\w])/gu;
const COMMENT = /#[^\r\n]*/g;
const IMPORTED_NAME = /([\p{L}\w]+)(?:[\s\\]+as[\s\\]+([\p{L}\w]+))?/gu;
const FULL_PATH = /(?<![\w.])kcm_lite\.([\w.]+)/g;
const PATHS_IN_STRING = /(?<=(["']))[\w. ]+(?=\1)/g;

/** @param {string} path */
function newPath(path) {
  const matches = Object.keys(PATHS).filter((old) => `${path}.`.startsWith(`${old}.`));
  const [old] = matches.sort((one, other) => other.length - one.length);
  return old ? PATHS[old] + path.slice(old.length) : path;
}

/**
 * Imports each name from its current module, and binds it as before.
 * @param {string} statement
 * @param {string} module
 * @param {string} names
 * @param {number} start
 * @param {string} code
 */
function newImport(statement, module, names, start, code) {
  /** @type {Map<string, string[]>} */
  const byModule = new Map();
  let isRenamed = false;
  for (const [, name, alias] of names.replace(COMMENT, "").matchAll(IMPORTED_NAME)) {
    const parts = newPath(`${module}.${name}`).split(".");
    const current = parts.pop();
    const home = parts.join(".");
    isRenamed ||= current !== name;
    const bound = alias || current !== name ? `${current} as ${alias ?? name}` : name;
    byModule.set(home, [...(byModule.get(home) ?? []), bound]);
  }
  if (byModule.size <= 1 && !isRenamed) {
    const [home = module] = byModule.keys();
    return statement.replace(`kcm_lite.${module}`, `kcm_lite.${home}`);
  }

  const before = code.slice(code.lastIndexOf("\n", start) + 1, start);
  const startsLine = !before.trim();
  const indent = startsLine ? before : "";
  const comments = names.match(COMMENT)?.join("  ");
  const statements = [...byModule].map(([home, bound], index) => {
    const list = bound.join(", ");
    return `from kcm_lite.${home} import ${comments && !index ? `(  ${comments}\n${indent}    ${list}\n${indent})` : list}`;
  });
  return statements.join(startsLine ? `\n${indent}` : "; ");
}

/** Returns a code cell's text with the current paths. @param {string} source */
export function withNewPaths(source) {
  let code = source
    .replace(EXPORT, (_, directive, module) => directive + newPath(module))
    .replace(FROM_IMPORT, newImport)
    .replace(FULL_PATH, (_, path) => `kcm_lite.${newPath(path)}`);
  for (const [marker, parent] of Object.entries(table.strings)) {
    if (!code.includes(marker)) continue;
    code = code.replace(PATHS_IN_STRING, (text) => text.split(" ").map((word) => newPath(parent + word).slice(parent.length)).join(" "));
  }
  return code;
}
