// Finds the sections that answer a question. pages/questions.py writes them.
//
// Sphinx wants every word of a query on one page, which suits a term, but not a sentence in the
// reader's words. For "how do I go back to the previous version?", MiniSearch ranks the sections by
// "go", "back", "previous" and "version". Any of them can match, and a rare one counts most, so
// "Revisions" comes first. pages/search_scorer.js merges these sections with Sphinx's results.
import MiniSearch from "minisearch";

import { respell } from "./spelling.mjs";

/**
 * @typedef {object} Section
 * @property {string} href
 * @property {string} chapter
 * @property {string} title
 * @property {string[]} text Its paragraphs.
 * @property {[string, string][]} questions The common questions that link to it, with their answers.
 *
 * @typedef {(text: string) => string[]} Stems Returns the stems of the words that have a meaning.
 */
const LENGTH = 240;

/** @param {Section} section */
const labelOf = ({ chapter, title }) => (title === chapter ? title : `${chapter} > ${title}`);

/** @param {string} text */
const shortened = (text) => (text.length > LENGTH ? `${text.slice(0, text.lastIndexOf(" ", LENGTH))} …` : text);

/**
 * Returns the passage with most of the query's words. On a tie, that is a common question.
 * @param {Section} section @param {string[]} terms @param {Stems} stems
 */
function snippetOf({ questions, text }, terms, stems) {
  /** @param {string} passage */
  const matches = (passage) => terms.filter((term) => stems(passage).includes(term)).length;
  const passages = [...questions.map((pair) => pair.join("\n")), ...text.map(shortened)];
  return passages.sort((a, b) => matches(b) - matches(a))[0];
}

/**
 * Returns the link, the label and the snippet of the best sections for a question.
 * `isCommon` says that one of the section's common questions has every word of the query.
 * @param {string} query @param {number} count @param {Section[]} sections @param {Stems} stems
 */
function answer(query, count, sections, stems) {
  const index = new MiniSearch({ fields: ["label", "text", "questions", "answers"], tokenize: stems });
  index.addAll(sections.map((section, id) => ({
    id,
    label: labelOf(section),
    text: section.text.join(" "),
    questions: section.questions.map(([question]) => question).join(" "),
    answers: section.questions.map(([, answer]) => answer).join(" "),
  })));
  /** @param {string} text */
  const hasAllWords = (text) => stems(query).every((stem) => stems(text).includes(stem));
  return index.search(query, { boost: { questions: 2 } }).slice(0, count).map(({ id, terms }) => ({
    href: sections[id].href,
    label: labelOf(sections[id]),
    snippet: snippetOf(sections[id], terms, stems),
    isCommon: sections[id].questions.some(([question]) => hasAllWords(question)),
  }));
}

Object.assign(window, { kcmQuestions: { answer, respell } });
