// The list of a cell's earlier versions, which appears below the cell and in the panel.
import { announceReplacement, button, element, listing } from "./elements.mjs";

/** @param {number | undefined} time */
const dateOf = (time) => (time ? new Date(time).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "short" }) : "No date");

/** @param {boolean | undefined} passed */
function resultOf(passed) {
  if (passed === undefined) return element("span", "kcm-quiet", "no result");
  return passed ? element("span", "kcm-pass", "passed") : element("span", "kcm-fail", "did not pass");
}

/** @param {import("./store.mjs").Store} store @param {string} key @param {() => void} restored */
export function listVersions(store, key, restored) {
  const items = store.versions(key).map((version) => {
    const restore = button("Restore this version", () => {
      store.replace(key, version);
      announceReplacement();
      restored();
    });
    const about = element("div", "", dateOf(version.time), " · ", resultOf(store.hasPassed(key, version.code)));
    return element("li", "", about, listing(version.code), restore);
  });
  const list = element("ol", "kcm-earlier", ...items);
  list.setAttribute("aria-label", "Earlier versions, newest first");
  return list;
}
