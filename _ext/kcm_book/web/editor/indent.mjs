// Enter indents in the same way before and after CodeMirror has loaded.
export const INDENT = "    ";
const STRING_OR_COMMENT = /(["'])(?:\\.|(?!\1)[^\\])*\1|#.*/g;

/**
 * Returns the number of spaces at the start of the next line.
 * @param {string} line
 */
export function nextIndent(line) {
  const indent = line.search(/\S|$/);
  const code = line.replace(STRING_OR_COMMENT, (_, quote) => (quote ? "_" : "")).trim();
  if (/[:([{]$/.test(code)) return indent + INDENT.length;
  if (/^(return|raise|pass|break|continue)\b(?!.*[,\\]$)/.test(code)) return Math.max(indent - INDENT.length, 0);
  return indent;
}
