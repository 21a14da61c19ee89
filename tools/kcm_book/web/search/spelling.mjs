// Corrects the spelling of a query that found nothing, with MiniSearch's fuzzy matching.
//
// This compares whole words, because a typo can change the stem: "finalizr" is one edit away from
// "finalizer", but three from its stem, "final".
import MiniSearch from "minisearch";

const WORD = /\b[a-z]+\b/gi;
// One edit for every four letters, and at most two, which is what swapping two letters takes.
const TOLERANCE = { fuzzy: 0.25, maxFuzzy: 2 };

/**
 * Replaces each unknown word with the closest word of the texts, if one is close enough.
 * @param {string} query @param {string[]} texts @param {(word: string) => boolean} isKnown
 */
export function respell(query, texts, isKnown) {
  const words = new Set(texts.join(" ").toLowerCase().match(WORD));
  const index = new MiniSearch({ fields: ["id"] });
  index.addAll([...words].map((id) => ({ id })));
  return query.replace(WORD, (word) => (isKnown(word) ? word : index.search(word, TOLERANCE)[0]?.id ?? word));
}
