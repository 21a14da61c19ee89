// Downloads Go files, each at most once for all the trees on a page.
import { goFunctions } from "./go_functions.mjs";

/** @typedef {{ functions: ReturnType<typeof goFunctions>, copyright: string }} GoFile */
/** @typedef {GoFile | { problem: string }} Download */

const TIMEOUT_SECONDS = 10;

// Each tree brings its own copy of this script, so the downloads belong to the window.
const shared = /** @type {{ kcmGoFiles?: Map<string, Promise<Download>> }} */ (window);
const downloads = (shared.kcmGoFiles ??= new Map());

/**
 * A failure is remembered too, or each arrow key would send a request to an overloaded server.
 * @param {string} url
 * @returns {Promise<Download>}
 */
export function goFile(url) {
  if (!downloads.has(url)) downloads.set(url, download(url));
  return downloads.get(url);
}

/** @param {string} url */
export function forgetGoFile(url) {
  downloads.delete(url);
}

/**
 * @param {string} url
 * @returns {Promise<Download>}
 */
async function download(url) {
  const { host } = new URL(url);
  const controller = new AbortController();
  const { signal } = controller;
  const timer = setTimeout(() => controller.abort(), TIMEOUT_SECONDS * 1000);
  try {
    // A custom header would make the browser send a preflight request first.
    const response = await fetch(url, { signal, credentials: "omit", referrerPolicy: "no-referrer" });
    if (response.status === 404) return { problem: `${host} does not have the file (HTTP 404).` };
    if (response.status === 429) return { problem: `${host} is rate limiting requests (HTTP 429).` };
    if (!response.ok) return { problem: `${host} responded with HTTP ${response.status}.` };
    const text = await response.text();
    const copyright = /^Copyright .*/m.exec(text)?.[0] ?? "Copyright The Kubernetes Authors.";
    return { functions: goFunctions(text), copyright };
  } catch {
    if (signal.aborted) return { problem: `${host} did not send the file within ${TIMEOUT_SECONDS} seconds.` };
    return { problem: `Your browser could not download the file from ${host}.` };
  } finally {
    clearTimeout(timer);
  }
}
