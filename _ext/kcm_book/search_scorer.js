// Sphinx reads the weights of search results from this global.
var Scorer = {
  score([page, , , , score]) {
    if (/^book\/api(_|$)/.test(page)) return score - 1000;
    // On a tie, prefer the page that explains a term to its definition.
    return page === "book/reference/glossary" ? score - 0.5 : score;
  },
  objNameMatch: 11,
  objPartialMatch: 6,
  objPrio: {},
  objPrioDefault: 0,
  title: 15,
  partialTitle: 7,
  term: 5,
  partialTerm: 2,
};
