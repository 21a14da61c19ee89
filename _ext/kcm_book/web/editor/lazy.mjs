// Imports the bundles that a reader needs only after an action.
const FOLDER = /** @type {HTMLScriptElement} */ (document.currentScript).src;
/** @type {Map<string, number>} */
const failures = new Map();

/**
 * Returns a bundle's exports, or undefined if it cannot be downloaded.
 * @param {string} name
 */
export async function importBundle(name) {
  if (location.protocol === "file:") return undefined; // browsers do not import modules from files
  const url = new URL(`${name}.mjs`, FOLDER);
  const failed = failures.get(name) ?? 0;
  if (failed) url.search = `retry=${failed}`; // a browser remembers that an address has failed
  try {
    return await import(url.href);
  } catch {
    failures.set(name, failed + 1);
  }
}
