// Converts a page's formulas from TeX to MathML: node temml.mjs FOLDER < formulas.json
import { json } from "node:stream/consumers";
import { pathToFileURL } from "node:url";

const { default: temml } = await import(pathToFileURL(`${process.argv[2]}/dist/temml.mjs`).href);
const DEFINES_MACRO = /\\(newcommand|renewcommand|def)\b/;
const NEW_COMMAND = /\\newcommand\s*(?=\{?(\\[a-zA-Z]+))/g;
const ENVIRONMENT = /\\begin(\{[^}]+\}).*?\\end\1/gs;
const PLAIN_TEXT = /\\(text(bf|it|rm|sf|tt)?|mbox)\s*\{([^{}$\\]|\\[^(])*\}/g;
const macros = { "\\mbox": "\\text" };

/**
 * @param {string} tex
 * @param {boolean} displayMode
 */
function convert(tex, displayMode) {
  try {
    const options = { displayMode, throwOnError: true, xml: true, wrap: "tex" };
    const mathml = temml.renderToString(tex, { ...options, macros: { ...macros } });
    // As in Jupyter, a macro applies to the rest of the page.
    if (DEFINES_MACRO.test(tex)) Object.assign(macros, temml.definePreamble(tex, { ...options, macros }));
    return { mathml };
  } catch (error) {
    return { error: /** @type {Error} */ (error).message.split(" at position")[0].trim() };
  }
}

const formulas = /** @type {[string, boolean][]} */ (await json(process.stdin));
const results = formulas.map(([source, displayMode]) => {
  // Temml has more macros than TeX, such as \R, and would refuse to define them again.
  let tex = source.replace(NEW_COMMAND, "\\def$1{}\\renewcommand");
  // Unlike TeX, Jupyter accepts a name such as \texttt{max_surge}.
  tex = tex.replace(PLAIN_TEXT, (text) => text.replace(/(?<!\\)([_%&]|#(?!\d))/g, "\\$&"));
  // Unlike TeX, Sphinx lets a formula break and align its lines outside an environment.
  const hasLines = displayMode && /\\\\|(?<!\\)&/.test(tex.replace(ENVIRONMENT, ""));
  return convert(hasLines ? `\\begin{align*}${tex}\n\\end{align*}` : tex, displayMode);
});
process.stdout.write(JSON.stringify(results));
