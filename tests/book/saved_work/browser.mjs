// Stands in for a browser: runs the site's store, saving and loading under Node. Each line of the
// input is a call, as a JSON array, and each line of the output is its result.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { createInterface } from "node:readline";
import { Repeats } from "../../../tools/kcm_book/web/chapter/repeats.mjs";
import { Editions } from "../../../tools/kcm_book/web/work/editions.mjs";
import { isAnswer, isEdit } from "../../../tools/kcm_book/web/work/layout.mjs";
import { loadEdits, notesOf } from "../../../tools/kcm_book/web/work/load.mjs";
import { Run } from "../../../tools/kcm_book/web/work/run.mjs";
import { filesToSave } from "../../../tools/kcm_book/web/work/save.mjs";
import { Store } from "../../../tools/kcm_book/web/work/store.mjs";
import { Verdicts } from "../../../tools/kcm_book/web/work/verdicts.mjs";
import { Work } from "../../../tools/kcm_book/web/work/work.mjs";
import { type } from "./keyboard.mjs";

const folder = process.argv[2];
const book = JSON.parse(readFileSync(join(folder, "book.json"), "utf-8"));
const editions = await Editions.open(async (name) => readFileSync(join(folder, name)));
let quota = Infinity;

const storage = Object.create({
  getItem: (/** @type {string} */ key) => storage[key] ?? null,
  removeItem: (/** @type {string} */ key) => delete storage[key],
  /** @param {string} key @param {string} text */
  setItem(key, text) {
    if (quota < Infinity && JSON.stringify({ ...storage, [key]: text }).length > quota) throw new Error("full");
    storage[key] = text;
  },
});

function open() {
  const opened = new Work(new Store(() => storage), "/book/", book);
  new Verdicts(opened).keepEarlierPasses();
  return opened;
}
let work = open();

let time = 0;
Date.now = () => time;

/** @type {Record<string, (...values: any[]) => unknown>} */
const calls = {
  reload() {
    work = open();
  },
  clear(entries = {}) {
    Object.keys(storage).forEach(storage.removeItem);
    Object.assign(storage, entries);
    quota = Infinity;
    work = open();
  },
  leave_room(room) {
    quota = JSON.stringify(storage).length + room;
  },
  set_time(now) {
    time = now;
  },
  run(id, ...items) {
    const run = new Run(work);
    for (const item of items) run.record(item);
    new Verdicts(work).remember(run.outcome(id), run.drafts);
    return run.suspects(id);
  },
  history(id) {
    const key = work.keyOf(id);
    return work.store.versions(key).map((version) => [version.code, version.time, work.store.hasPassed(key, version.code)]);
  },
  type,
  title: (id) => work.titleOf(id),
  last_pass: (id) => work.store.passToRestore(work.keyOf(id))?.code,
  accept: (...offers) => work.addToLoad(new Map(offers.map(({ key, draft }) => [key, draft]))),
  arrival: () => work.arrival?.id,
  storage: () => storage,
  write: (id, draft) => work.store.write(work.keyOf(id), draft),
  set_reset: (id, reset) => work.setReset(work.keyOf(id), reset),
  restore: (id, position) => work.store.replace(work.keyOf(id), work.store.versions(work.keyOf(id))[position]),
  drafts: () => Object.fromEntries(work.drafts()),
  versions: (id) => work.store.versions(work.keyOf(id)).map(({ code }) => code),
  unsaved: () => work.countUnsaved(),
  count: () => work.digests().size,
  left_out: () => work.countLeftOut(),
  is_edit: isEdit,
  is_answer: isAnswer,
  mark_saved: () => work.markSaved(work.digests()),
  files: (only) => filesToSave(work, editions, only),
  notes: () => notesOf(work),
  load: (found) => loadEdits(work, editions, JSON.parse(found)),
  can_undo_load: () => work.canUndoLoad,
  displaced: () => work.displaced.list().map(({ draft }) => draft.code),
  restore_displaced: (position) => work.restoreDisplaced(work.displaced.list()[position]),
  dismiss_displaced: (position) => work.displaced.dismiss(work.displaced.list()[position]),
  undo_load: () => work.undoLoad(),
  remember: (outcome) => new Verdicts(work).remember(outcome, work.draftsInUse()),
  repeated_texts: (id) => new Repeats(work).recordOf(id).texts,
  repeat: (id, answer) => new Repeats(work).apply(id, answer),
  undo_repeat: (id) => new Repeats(work).undo(id),
  repeat_notice(id, lastVersions) {
    const repeats = new Repeats(work);
    return repeats.notice(id, repeats.missing(id, lastVersions, work.draftsInUse()));
  },
  with_places: (text) => work.withPlaces(text),
  with_distinct_places: (text) => work.withDistinctPlaces(text),
  verdict: (name) => new Verdicts(work).of([name]).get(name),
};

for await (const line of createInterface({ input: process.stdin })) {
  const [name, ...values] = JSON.parse(line);
  try {
    console.log(JSON.stringify({ result: await calls[name](...values) }));
  } catch (error) {
    console.log(JSON.stringify({ error: String(error) }));
  }
}
