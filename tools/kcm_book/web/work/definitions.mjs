// Finds the definitions that a draft changes, from their text, because Python may not have loaded.

const DEFINITION = /^(?:async def|def|class) (\w+)|^(\w+) *(?::[^=]*)?\|?=/;

/** Returns the text of each top-level function, class and constant, by its name. @param {string} code */
export function definitionsIn(code) {
  /** @type {Map<string, string>} */
  const texts = new Map();
  let name = "";
  let decorators = "";
  for (const line of code.split("\n")) {
    if (line.startsWith("@")) decorators += `${line}\n`;
    if (!line.trim() || /^[#@]/.test(line)) continue; // it may be about the next definition
    const match = line.match(DEFINITION);
    if (match) name = match[1] ?? match[2];
    else if (/^\w/.test(line)) name = ""; // an import or a call
    if (name) texts.set(name, `${texts.get(name) ?? ""}${decorators}${line}\n`);
    decorators = "";
  }
  return texts;
}

/** Returns the book's definitions that a draft has changed or removed. @param {import("./store.mjs").Draft} draft */
export function changedDefinitions({ base = "", code }) {
  const own = definitionsIn(code);
  return [...definitionsIn(base)].filter(([name, text]) => own.get(name) !== text).map(([name]) => name);
}
