// The rows of a diff that are not code. Their text is an attribute, so that it is never copied.
import { make } from "./page.mjs";

/** @param {number} length */
export function foldRow(length) {
  const row = make("span", "", "kcm-fold");
  row.dataset.text = `⋯ ${length} unchanged lines`;
  return row;
}

/** @param {string} text */
export function removedRow(text) {
  const row = make("span", "", "kcm-removed");
  row.dataset.text = text;
  row.ariaHidden = "true";
  row.style.setProperty("--kcm-indent", `${text.search(/\S|$/)}ch`);
  return row;
}
