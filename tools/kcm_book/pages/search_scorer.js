// Sphinx reads the weights of search results from this global.
var Scorer = {
  score([page, , , , score]) {
    if (page.startsWith("book/reference/api/")) return score - 1000;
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

// Sphinx wants every word of a query on the page, and ranks all such pages alike.
if (typeof Search !== "undefined") {
  const FILLER = new Set(`about an can could did do does explain from get happen happens how i me mean means my
    should use using what when where which who why would you`.split(/\s+/));
  const isContent = (word) => !FILLER.has(word) && !stopwords.includes(word);
  const content = (text) => splitQuery(text.toLowerCase().replace(/['’]s\b/g, "")).filter(isContent);
  const stemmer = new Stemmer();
  const stems = (text) => content(text).map((word) => stemmer.stemWord(word));
  const { _parseQuery, _performSearch, performTermsSearch } = Search;

  // "What is an informer?" searches for "informer", and so does "how do informers work".
  Search._parseQuery = (query) => {
    const words = content(query.replace(/^(how .*) works?\W*$/i, "$1"));
    const isQuestion = /\s/.test(query.trim()) && splitQuery(query.toLowerCase()).some((word) => FILLER.has(word));
    const parsed = _parseQuery(isQuestion && words.length ? words.join(" ") : query);
    // Sphinx indexes numbers, such as a port or an exit code, but drops them from a query.
    const [, terms] = parsed;
    if (!terms.size) for (const number of query.match(/\d+/g) ?? []) terms.add(number);
    return parsed;
  };

  // Sphinx looks a word up in plain objects, where it would find the inherited "constructor".
  const BARE = { __proto__: null, hasOwnProperty: Object.prototype.hasOwnProperty };

  // A page gains for each word of the query in its title, and in a glossary term that it explains.
  Search.performTermsSearch = (terms, excluded) => {
    const { docnames, titles, filenames, indexentries } = Search._index;
    for (const table of [Search._index.terms, Search._index.titleterms]) Object.setPrototypeOf(table, BARE);
    const results = new Map(performTermsSearch(terms, excluded).map((result) => [result[0], result]));
    const explains = new Map();
    const anchors = new Map();
    for (const [entry, places] of Object.entries(indexentries)) {
      const sections = places.filter(([, , isMain]) => isMain);
      const words = sections.length ? stems(entry) : [];
      if (!words.length || !words.every((word) => terms.has(word))) continue;
      for (const [file, id] of sections) {
        explains.set(file, Math.max(explains.get(file) ?? 0, words.length));
        // "What is a finalizer?" opens the same section as "finalizer".
        if (id && words.length === terms.size) anchors.set(file, `#${id}`);
      }
    }
    for (const [file, words] of explains) {
      const page = docnames[file];
      if (!results.has(page)) results.set(page, [page, titles[file], "", null, 0, filenames[file]]);
      results.get(page)[2] = anchors.get(file) ?? "";
      results.get(page)[4] += 15 * words;
    }
    for (const result of results.values()) {
      const matches = stems(result[1]).filter((word) => terms.has(word)).length;
      // A title with the whole phrase beats the page that explains only one of its words.
      result[4] += 10 * matches + (terms.size > 1 && matches >= terms.size ? 10 : 0);
    }
    return [...results.values()];
  };

  const GLOSSARY = "book/reference/glossary";
  function result(page, anchor, description) {
    const { docnames, titles, filenames } = Search._index;
    const file = docnames.indexOf(page);
    return [page, titles[file], `#${anchor}`, description, 1000, filenames[file]];
  }

  // Accepts "addRS", "rsc.addRS()", "ReplicaSetController.addRS" and a type's name.
  function goFunctions(query) {
    const wanted = query.trim().replace(/\(.*\)$/, "");
    const last = (name) => name.split(".").at(-1);
    // "Get" is a Go name, but "get" is only a word. "syncjob" can only be a Go name.
    const same = (name, text) => name === text || (/[a-z][A-Z]/.test(name) && name.toLowerCase() === text.toLowerCase());
    const matchers = [
      (name) => name.includes(".") && same(name, wanted),
      (name) => /^[\w.]+$/.test(wanted) && last(name) === last(wanted), // claimPods is not ClaimPods
      (name) => /^[\w.]+$/.test(wanted) && same(last(name), last(wanted)),
      (name) => /[a-z][A-Z]/.test(name.split(".")[0]) && same(name.split(".")[0], wanted),
    ];
    const found = matchers.map((matches) => kcmNames.functions.filter(({ name }) => matches(name))).find(({ length }) => length);
    return (found ?? []).map(({ name, about, page, anchor }) => result(page, anchor, `${name}: ${about}`));
  }

  // Chinese has no spaces between words, so a query can be part of a term, or contain one.
  function chineseTerms(query) {
    const parts = query.match(/\p{Script=Han}+/gu) ?? [];
    const distance = ({ chinese }) => Math.min(...chinese.split("，").flatMap((word) =>
      parts.filter((part) => word.includes(part) || part.includes(word)).map((part) => Math.abs(word.length - part.length))));
    return kcmNames.terms.filter((term) => distance(term) < Infinity).sort((a, b) => distance(a) - distance(b))
      .map(({ term, chinese, anchor }) => result(GLOSSARY, anchor, `${chinese}: ${term}`));
  }

  const singular = (text) => text.trim().toLowerCase().replace(/s$/, "");
  const isEntry = (query) => Object.entries(Search._index.indexentries).some(([entry, places]) =>
    singular(entry) === singular(query) && places.some(([, , isMain]) => isMain));

  // The glossary decides what its own terms mean.
  function boldTerms(query) {
    const terms = Object.entries(kcmNames.bold).filter(([term]) => singular(term) === singular(query) && !isEntry(query));
    return terms.map(([, [page, anchor]]) => result(page, anchor, null));
  }

  // Sphinx puts "ConfigMap" far above a section about the "config". That suits only a partial word.
  function searchWholeWords(query, ...parsed) {
    const { indexentries, alltitles } = Search._index;
    const has = (text) => text.toLowerCase().includes(query.trim().toLowerCase());
    const hasWhole = (text) => has(text) && stems(query).every((stem) => stems(text).includes(stem));
    if (Object.keys({ ...indexentries, ...alltitles }).some(hasWhole)) {
      Search._index.indexentries = Object.fromEntries(Object.entries(indexentries).filter(([entry]) => !has(entry) || hasWhole(entry)));
    }
    try {
      return _performSearch(query, ...parsed);
    } finally {
      Search._index.indexentries = indexentries;
    }
  }

  // A section whose title is the query comes first, preferably that of the best page. One word, such
  // as "Job", is the title of too many sections to count on other pages, and a term has its own page.
  function preferSection(results, query) {
    const [bestPage] = results.at(-1) ?? [];
    const wanted = stems(query);
    const matches = results.filter(([page, title]) =>
      !page.startsWith("book/reference/api/") && String(stems(title.split(" > ").at(-1))) === String(wanted));
    let section = matches.findLast(([page]) => page === bestPage);
    if (wanted.length > 1 && !isEntry(query)) section ??= matches.findLast(([, title]) => title.toLowerCase().endsWith(query.trim().toLowerCase()));
    if (section) results.push(...results.splice(results.indexOf(section), 1));
  }

  // Sphinx shows the results from the last to the first.
  Search._performSearch = (query, ...parsed) => {
    const results = searchWholeWords(query, ...parsed);
    preferSection(results, query);
    if (typeof kcmNames === "undefined") return results;
    // The pages that have a whole flag come before those that have only its words.
    const flag = /^--[\w-]+/.exec(query.trim())?.[0];
    for (const page of [...kcmNames.flags[flag] ?? []].reverse()) {
      const index = results.findLastIndex(([each]) => each === page);
      if (index >= 0) results.push(...results.splice(index, 1));
    }
    const named = [...goFunctions(query), ...chineseTerms(query)].reverse();
    results.push(...boldTerms(query));
    // For a word such as "release", the book's meaning comes before the Go function.
    const isTerm = Object.hasOwn(kcmNames.bold, query.trim()) || kcmNames.terms.some(({ names }) => names.includes(query.trim()));
    results.splice(isTerm ? -1 : results.length, 0, ...named);
    return results;
  };

  const pages = new Map();
  function pageOf(name) {
    const download = async () => {
      const response = await fetch(`${document.documentElement.dataset.content_root}${name}.html`);
      return response.ok ? kcmQuotes.read(await response.text(), kcmSelectors) : undefined;
    };
    // A browser cannot fetch from the file system.
    if (!pages.has(name) && location.protocol !== "file:") pages.set(name, download().catch(() => {}));
    return pages.get(name);
  }

  // Returns what to show for a result, or nothing if its page does not show the query's words.
  async function place([name, title, anchor, description], query, words) {
    const page = !description && await pageOf(name);
    if (!page) {
      const label = new DOMParser().parseFromString(title, "text/html").body.textContent;
      return { href: `${name}.html${anchor}`, label, description };
    }
    const target = page.byId.get(anchor.slice(1));
    const found = kcmQuotes.quote(target ? [target] : page.sections, words);
    const { docnames, indexentries } = Search._index;
    const key = query.trim().toLowerCase();
    const explanations = Object.hasOwn(indexentries, key) ? indexentries[key].filter(([, , isMain]) => isMain) : [];
    // A term has to appear as it is. "Finally" has the stem of "finalizer", but says nothing about it.
    const isMatch = explanations.length ? found?.hasAllWords : found;
    const explains = explanations.some(([file, id]) => docnames[file] === name && `#${id}` === anchor);
    const section = isMatch ? found.section : target;
    if (!section || !(isMatch || explains || !explanations.length)) return undefined;
    const [top] = page.sections;
    const fold = isMatch && found.fold >= 0 ? `?fold=${found.fold}` : ""; // for kcm_code.js
    return {
      href: `${name}.html${fold}#${section.id}`,
      label: section === top ? top.title : `${top.title} > ${section.title}`,
      description: !isMatch && explains ? `explains “${query.trim()}”` : undefined,
      snippet: isMatch ? found.text : undefined,
    };
  }

  const CHAPTER = /^book\/[1-6]_/;
  const QUESTION = /^(how|what|when|where|which|who|why|can|do|does|is|are|should)\b|\?/i;
  const ANSWERS = 3;
  const SURE = 35; // only words of the query in its title or its terms give a page this score

  // Puts the sections that answer a question before Sphinx's places, given Sphinx's best result.
  async function withAnswers(query, words, places, [page, , anchor, , score] = []) {
    // That result has an anchor if the query is, or asks about, a title, a name or a term of the glossary.
    if (anchor || query.trim().split(/\s+/).length < 3 || typeof kcmQuestions === "undefined") return places;
    const best = await places[0];
    const shown = `${best?.label} ${best?.snippet}`.toLowerCase();
    const isQuoted = words.every(({ word }) => shown.includes(word));
    const isQuestion = QUESTION.test(query.trim());
    // Sphinx is also better at any other term, such as "pod disruption budget", and at a command line.
    if (!isQuestion && (isQuoted || /(^|\s)--\w/.test(query))) return places;
    const answers = kcmQuestions.answer(query, ANSWERS, kcmSections, stems);
    // The query may be about another page, so that page stays among the first three. For keywords, it stays first.
    // It also stays first if it matches a question well, unless that is one of the common questions.
    const staysFirst = !isQuestion || (!answers[0]?.isCommon && (isQuoted || score >= SURE));
    if (best && !CHAPTER.test(page)) answers.splice(staysFirst ? 0 : ANSWERS - 1, 0, best);
    return [...answers, ...places];
  }

  // Yields what to show for a query, from the best result to the worst.
  async function* placesAsTyped(query) {
    const parsed = Search._parseQuery(query);
    const [wanted, terms, , highlighted] = parsed;
    const words = [...(highlighted.size ? highlighted : terms)].map((word) => ({ word, stem: stemmer.stemWord(word) }));
    const results = Search._performSearch(...parsed).reverse();
    const places = results.map((result) => place(result, wanted, words));
    const seen = new Set();
    for (const pending of await withAnswers(query, words, places, results[0])) {
      const found = await pending;
      const key = found && `${found.href.replace(/\?.*#/, "#")} ${found.description ?? ""}`;
      if (found && !seen.has(key)) yield { ...found, query, words };
      seen.add(key);
    }
  }

  function respelled(query) {
    if (typeof kcmQuestions === "undefined") return query;
    const { terms, titleterms, alltitles, indexentries } = Search._index;
    const prose = kcmSections.flatMap(({ text, questions }) => [...text, ...questions.flat()]);
    const isKnown = (word) => stems(word).every((stem) => Object.hasOwn(terms, stem) || Object.hasOwn(titleterms, stem));
    return kcmQuestions.respell(query, [...prose, ...Object.keys({ ...alltitles, ...indexentries })], isKnown);
  }

  // A word that the book lacks may still be spelled correctly, so only a query without results is corrected.
  Search.places = async function* (query) {
    let hasResults = false;
    for await (const found of placesAsTyped(query)) {
      hasResults = true;
      yield found;
    }
    if (!hasResults) yield* placesAsTyped(respelled(query));
  };

  // Sphinx would link to the top of each page, before it knows what the snippet quotes.
  Search.query = async (query) => {
    const make = (tag, properties) => Object.assign(document.createElement(tag), properties);
    for await (const { href, label, description, snippet, words, query: searched } of Search.places(query)) {
      if (searched !== query && !Search.output.childElementCount) {
        Search.output.before(make("p", { textContent: `No page matches “${query}”, so these results are for “${searched}”.` }));
      }
      const item = make("li");
      item.append(make("a", { href, textContent: label }));
      if (description) item.append(make("span", { textContent: ` (${description})` }));
      if (snippet) item.append(make("p", { className: "context", textContent: snippet }));
      for (const { word } of words) _highlightText(item, word, "highlighted");
      Search.output.append(item);
    }
    _finishSearch(Search.output.childElementCount);
    // Sphinx's message asks for more "categories", which the page does not have.
    if (!Search.output.childElementCount) Search.status.innerText = "No page matches your search. Check the spelling, or try fewer words.";
  };
}
