// Puts each line of a code block into its own element, so that a phone can wrap it with a hanging indent.
(() => {
  "use strict";
  // Returns the lines' elements. The block's text stays the same.
  window.kcmSplitLines = (pre) => {
    const newLine = () => Object.assign(document.createElement("span"), { className: "kcm-line" });
    const lines = [newLine()];
    const texts = document.createTreeWalker(pre, NodeFilter.SHOW_TEXT);
    while (texts.nextNode()) {
      const { data, parentElement: token } = texts.currentNode;
      for (const piece of data.split(/(?<=[\n([.])/)) {
        const copy = token === pre ? new DocumentFragment() : token.cloneNode();
        copy.append(piece);
        lines.at(-1).append(copy);
        if (piece.endsWith("\n")) lines.push(newLine());
        else if (/[([]$|(?<!\d)\.$/.test(piece)) lines.at(-1).append(document.createElement("wbr"));
      }
    }
    if (!lines.at(-1).textContent) lines.pop();
    for (const line of lines) line.style.setProperty("--kcm-indent", `${line.textContent.match(/^ */)[0].length}ch`);
    pre.replaceChildren(...lines);
    return lines;
  };

  const OUTPUT = ".cell_output, .highlight-console, .highlight-text, .highlight-none";
  // A table scrolls on a phone, because wrapping would mix up its columns. A list of rules has sentences.
  const RULE = /^(ok {4}|FAIL {2})\S/m;
  window.kcmHasColumns = (text) => /\S {2,}\S/.test(text) && !RULE.test(text);
  for (const pre of document.querySelectorAll("article div.highlight pre:not(:has(a))")) {
    pre.classList.toggle("kcm-table", Boolean(pre.closest(OUTPUT)) && window.kcmHasColumns(pre.textContent));
    window.kcmSplitLines(pre);
  }
})();
