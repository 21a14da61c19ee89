// Compares the text of an editor with the definitions that it replaces, or that it started with.
(() => {
  "use strict";

  // Returns for each new line whether it is missing from the longest common subsequence, and the old
  // lines that are missing from it, each with the index of the new line that follows it.
  function compareLines(old, now) {
    const common = Array.from({ length: old.length + 1 }, () => new Uint16Array(now.length + 1));
    for (let i = old.length - 1; i >= 0; i--)
      for (let j = now.length - 1; j >= 0; j--)
        common[i][j] = old[i] && old[i] === now[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
    const changed = now.map(Boolean);
    const removed = [];
    for (let i = 0, j = 0; i < old.length;) {
      if (old[i] && old[i] === now[j]) {
        changed[j++] = false;
        i++;
      } else if (j < now.length && common[i + 1][j] < common[i][j + 1]) j++;
      else if (old[i++]) removed.push([j, old[i - 1]]);
    }
    return { changed, removed };
  }

  // Whether the code still has this definition, with no indented lines added at its end.
  function hasDefinition(code, text) {
    const [, after] = `\n${code}\n`.split(`\n${text}\n`);
    return after !== undefined && !/^(\s*\n)?[ \t]+\S/.test(after);
  }

  Object.assign(window.kcmLive, { compareLines, hasDefinition });
})();
