// The list of a cell's earlier versions, which appears below the cell and in the panel.
import { announceReplacement, button, element, listing } from "./elements.mjs";

/** @param {import("./store.mjs").Store} store @param {string} key @param {() => void} restored */
export function listVersions(store, key, restored) {
  const items = store.versions(key).map((version) => {
    const restore = button("Restore this version", () => {
      store.replace(key, version);
      announceReplacement();
      restored();
    });
    return element("li", "", listing(version.code), restore);
  });
  const list = element("ol", "kcm-earlier", ...items);
  list.setAttribute("aria-label", "Earlier versions, newest first");
  return list;
}
