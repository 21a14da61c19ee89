// Compares the text of an editor with the definitions that it started with.
(() => {
  "use strict";

  // Whether the code still has this definition, with no indented lines added at its end.
  function hasDefinition(code, text) {
    const [, after] = `\n${code}\n`.split(`\n${text}\n`);
    return after !== undefined && !/^(\s*\n)?[ \t]+\S/.test(after);
  }

  Object.assign(window.kcmLive, { hasDefinition });
})();
