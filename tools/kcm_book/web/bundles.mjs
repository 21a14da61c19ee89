// Loads the bundles and the other files that a reader needs only after an action.

/** Returns a file's address, with its version. See kcm_live.js. @param {string} name @returns {URL} */
const addressOf = (name) => /** @type {any} */ (window).kcmLive.addressOf(`live/${name}`);

/** Returns the text of a file, or throws an error if the host sends another page. @param {string} name */
export async function downloadText(name) {
  const answer = await fetch(addressOf(name));
  if (!answer.ok) throw new Error(`${answer.url}: ${answer.status}`);
  return answer.text();
}

// A browser remembers a failed import, so a retry needs another address. Each of the page's scripts
// has its own copy of this module, and they must agree on that address.
const shared = /** @type {{ kcmFailedImports?: Map<string, number> }} */ (window);
const failures = shared.kcmFailedImports ??= new Map();

/** Returns a bundle's exports, or throws an error that the reader can act on. @param {string} name */
export async function importBundle(name) {
  if (location.protocol === "file:") throw new Error("This needs a web server. Run “make serve”, and open the page there.");
  const attempt = failures.get(name) ?? 0;
  const address = addressOf(`${name}.mjs`);
  if (attempt) address.searchParams.set("retry", String(attempt));
  try {
    return await import(address.href);
  } catch (cause) {
    failures.set(name, attempt + 1);
    throw new Error("A script could not be downloaded. Check your connection, and try again.", { cause });
  }
}
