// The address keeps what an Explorer is set to: #explorer=back-off&backoffLimit=6&failing=50%25
// It leads a colleague to the same picture. What an old address says of things now gone is ignored.
(() => {
  "use strict";
  const words = (text) => text.split(/[^\p{L}\p{N}]+/u).filter(Boolean);
  // "ready after": readyAfter; "QPS" stays.
  const nameOf = (label) => words(label)
    .map((word, i) => (i ? word[0].toUpperCase() : word[0]) + word.slice(1)).join("")
    .replace(/^[A-Z](?=[a-z])/, (first) => first.toLowerCase());
  // "4 s": 4s; "a fifth": a-fifth
  const valueOf = (option) => option.trim()
    .replace(/(\d) (?=(%|[a-z]{1,2})( |$))/g, "$1").replace(/ ?([,/]) ?/g, "$1").replaceAll(" ", "-");
  const encoded = (text) => encodeURIComponent(text).replace(/%(2C|2F|3A)/g, decodeURIComponent);

  const originalOf = (root) =>
    root.closest("#kcm-opening") ? document.querySelector(".tag_opening .kcm-explorer") : root;

  // An Explorer is named after the section that contains its code.
  const titleOf = (root) => originalOf(root).closest("section[id]")?.id.replace(/^experiment-/, "") ?? "";

  const explorers = [...document.querySelectorAll(".kcm-explorer")].map((root) => {
    const { controls } = JSON.parse(root.querySelector("script").textContent);
    const fields = [...root.querySelectorAll(".kcm-controls input, .kcm-controls select")];
    const settings = controls.map(({ label, options }, i) => ({
      name: nameOf(label),
      // A run can add the reader's value to the options.
      get values() { return (JSON.parse(fields[i].dataset.options ?? "null") ?? options).map(valueOf); },
      field: fields[i],
      at: fields[i].type === "range" ? "value" : "selectedIndex",
    }));
    return { root, title: titleOf(root), settings };
  });

  function fragment({ title, settings }) {
    const chosen = settings.map(({ name, values, field, at }) => [name, values[field[at]]]);
    return "#" + [["explorer", title], ...chosen].map((pair) => pair.map(encoded).join("=")).join("&");
  }

  const remember = (explorer) =>
    history.replaceState({ explorer: explorers.indexOf(explorer) }, "", fragment(explorer));

  // The settings of an address that an Explorer has, as pairs of a setting and a value's number.
  const known = ({ settings }, wanted) => settings
    .map((setting) => [setting, setting.values.indexOf(valueOf(wanted.get(setting.name) ?? ""))])
    .filter(([, index]) => index >= 0);

  function recall() {
    const wanted = new URLSearchParams(location.hash.slice(1));
    const matches = (explorer) => known(explorer, wanted).length;
    const fitting = explorers.filter(matches).sort((a, b) => matches(b) - matches(a));
    const explorer = fitting.find(({ title }) => title === wanted.get("explorer")) ?? fitting[0];
    if (!explorer) return;
    const copies = explorers.filter(({ root }) => originalOf(root) === originalOf(explorer.root));
    for (const [{ field, at }, index] of copies.flatMap((copy) => known(copy, wanted))) {
      field[at] = index;
      field.dispatchEvent(new Event("input"));
    }
    // After a reload, return to the copy that the reader was using.
    const used = explorers[history.state?.explorer];
    (copies.includes(used) ? used : explorer).root.scrollIntoView();
  }

  async function copy(text) {
    try {
      await navigator.clipboard.writeText(text);
    } catch { // a page without https, or a browser that asks first and was refused
      const field = document.createElement("textarea");
      field.value = text;
      document.body.append(field);
      field.select();
      const done = document.execCommand("copy");
      field.remove();
      if (!done) return "The link is in the address bar";
    }
    return "Link copied";
  }

  for (const explorer of explorers) {
    const line = document.createElement("p");
    line.className = "kcm-link d-print-none";
    line.innerHTML = '<span role="status"></span> <button type="button">Copy link</button>';
    const [said, button] = line.children;
    button.addEventListener("click", async () => {
      remember(explorer);
      said.textContent = await copy(location.href);
      button.focus();
    });
    explorer.root.append(line);

    // Browsers refuse an address that changes many times a second, as under a held key.
    let soon;
    for (const { field } of explorer.settings) field.addEventListener("change", () => {
      said.textContent = "";
      clearTimeout(soon);
      soon = setTimeout(remember, 200, explorer);
    });
  }
  addEventListener("hashchange", recall);
  recall();
})();
