// Tells an edit from a change of layout, as kcm_lite/workbook/shapes.py does once Python has loaded.
//
// For example, `f( "a" )` followed by an empty line has the same statements and comments as `f('a')`,
// so it is no edit. This compares tokens and not syntax trees, so it errs on the side of an edit:
// added parentheses and reordered imports count here, although Python ignores them.

const STRING = /(\w*)("""|'''|"|')((?:\\[^]|[^\\])*?)\2/;
const OPERATOR = /(?:\*\*|\/\/|<<|>>)=?|->|[-+*/%&|^@<>=!:]=/;
const TOKEN = new RegExp(`${STRING.source}|#.*|\\\\\\n|\\n[ \\t]*|[\\w.]+|${OPERATOR.source}|[^ \\t]`, "g");

/** Returns the logical lines of some code, each with its depth, and the comments. @param {string} code */
function tokenize(code) {
  /** @type {{ indentation: string, tokens: string[] }[]} */
  const lines = [];
  const comments = [];
  /** @type {number[]} The number of commas in each open bracket. */
  const brackets = [];
  for (const [token, prefix, quote, text] of `\n${code}`.matchAll(TOKEN)) {
    const tokens = lines.at(-1)?.tokens ?? [];
    if (quote) {
      const mark = '"'.repeat(quote.length);
      tokens.push(prefix + mark + text + mark);
    } else if (token.startsWith("#")) {
      comments.push(token.replace(/\s/g, ""));
    } else if (token.startsWith("\n")) {
      if (!brackets.length) lines.push({ indentation: token, tokens: [] });
    } else if (token !== "\\\n") {
      if ("([{".includes(token)) brackets.push(0);
      if (token === "," && brackets.length) brackets[brackets.length - 1]++;
      // The only comma in a bracket can make a tuple.
      if (")]}".includes(token) && (brackets.pop() ?? 0) > 1 && tokens.at(-1) === ",") tokens.pop();
      tokens.push(token);
    }
  }
  const statements = lines.filter(({ tokens }) => tokens.length).map(({ indentation, tokens }) => {
    const isDocstring = tokens.length === 1 && tokens[0].startsWith('"""');
    const text = isDocstring ? `"""${tokens[0].slice(3, -3).trim().replace(/\s+/g, " ")}"""` : tokens.join(" ");
    return { depth: indentation.length - 1, text, isDocstring };
  });
  return { statements, comments };
}

/**
 * Returns whether a draft counts as an edit, because it differs from the book in more than its layout.
 * @param {import("./store.mjs").Draft} draft
 */
export function isEdit({ code, base, note }) {
  return Boolean(note) || base === undefined || JSON.stringify(tokenize(code)) !== JSON.stringify(tokenize(base));
}

/**
 * Returns whether a blank's draft takes the place of the book's version, as `answer_in` decides in Python.
 * @param {import("./store.mjs").Draft} draft
 */
export function isAnswer({ code, base = "" }) {
  /** @param {string} text */
  const statementsOf = (text) => tokenize(text).statements.filter(({ isDocstring }) => !isDocstring);
  const start = statementsOf(base).findLast(({ depth }) => !depth)?.text.match(/^[^(]*\(/)?.[0] ?? "";
  const own = statementsOf(code);
  const position = own.findLastIndex(({ depth, text }) => !depth && text.startsWith(start));
  const [first, second] = own.slice(position + 1);
  const isUnanswered = position >= 0 && first?.text === "raise NotImplementedError" && !second?.depth;
  return own.length > 0 && !isUnanswered;
}
