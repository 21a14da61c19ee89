// Imports the bundles that a reader needs only after an action.

/** The address of the script that is loading. The site's other live files are beside it. */
export const SCRIPT = /** @type {HTMLScriptElement} */ (document.currentScript).src;

// A browser remembers a failed import, so a retry needs another address. Each of the page's scripts
// has its own copy of this module, and they must agree on that address.
const shared = /** @type {{ kcmFailedImports?: Map<string, number> }} */ (window);
const failures = shared.kcmFailedImports ??= new Map();

/** Returns a bundle's exports, or throws an error that the reader can act on. @param {string} name */
export async function importBundle(name) {
  if (location.protocol === "file:") throw new Error("This needs a web server. Run “make serve”, and open the page there.");
  const attempt = failures.get(name) ?? 0;
  try {
    return await import(new URL(`${name}.mjs${attempt ? `?retry=${attempt}` : ""}`, SCRIPT).href);
  } catch (cause) {
    failures.set(name, attempt + 1);
    throw new Error("A script could not be downloaded. Check your connection, and try again.", { cause });
  }
}
