// Finds the lines on which a Go function calls another. It reads names, and knows no types.
//
//   func (h *Harbor) arrive() {
//       h.signal()                 calls "signal", and "blink" through "signal"
//   }
//   func (h *Harbor) signal() { h.blink() }

/** @typedef {import("./go_functions.mjs").GoFunction} Caller */

/**
 * Returns the indexes of the lines that call a function. If there are none, it returns those that
 * reach the function through the fewest other functions of the same file.
 * @param {Map<string, Caller>} functions
 * @param {Caller} caller
 * @param {{ name: string, file: string, keywords: string[] }} callee
 */
export function goCalls(functions, caller, callee) {
  // Times, contexts and wait groups also have methods such as Add and Done.
  const receiver = /\/workqueue\/\w*queue\.go$/.test(callee.file) ? "(?:\\bq|[qQ]ueue|Interface)\\." : "\\b";
  let patterns = [callee.name, ...callee.keywords].map((name) => receiver + name);
  let unvisited = [...functions];
  while (patterns.length) {
    const call = new RegExp(`(?:${patterns.join("|")})(?:\\[[^\\]]*\\])?\\(`);
    const lines = [...caller.body.keys()].filter((index) => call.test(caller.body[index]));
    if (lines.length) return lines;
    const helpers = unvisited.filter(([, { body }]) => body.some((code) => call.test(code)));
    unvisited = unvisited.filter((entry) => !helpers.includes(entry));
    patterns = helpers.map(([name]) => `\\b${name.split(".").at(-1)}`);
  }
  return [];
}
