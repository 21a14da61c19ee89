// What a chapter takes from the scripts that load before it. Only this module reads their globals.

/**
 * @import { Draft } from "../work/store.mjs"
 * @typedef {Record<string, any>} Item A piece of output. See kcm_book.in_pyodide.in_chapter.
 * @typedef {{ does: string, request: string }} Message
 * @typedef {{
 *   root: HTMLElement, toolbar: HTMLElement, status: HTMLElement, notice: HTMLElement, result: HTMLElement,
 *   runButton: HTMLButtonElement, resetButton: HTMLButtonElement,
 *   editor: import("../editor/editor.mjs").Editor,
 *   id: string, key: string, header: string, original: string, source: string, running: boolean, draft?: Draft,
 *   load(): void,
 *   replaceDraft(draft: Draft): void,
 *   showDraftState(): void,
 *   say(text: string): void,
 *   clearResult(): void,
 *   runOrStop(): void,
 *   run(started: () => void): Promise<string | undefined>,
 *   show(item: Item): unknown,
 * }} LiveCell See kcm_cells.js.
 * @typedef {{ root: HTMLElement, plot: HTMLElement, choices: object, show(item: Item): void, showStored(): void, forgetMoves(): void }} LiveWidget
 * @typedef {object} Globals
 * @property {{
 *   Cell: new (controls: HTMLElement, key: string, action: string) => LiveCell,
 *   Widget: { new (root: Element | null, moved: () => boolean): LiveWidget, create(moved: () => boolean): LiveWidget },
 *   ask(message: Message, handlers: { started(): void, output(item: Item): unknown }): Promise<boolean>,
 *   runner(button: HTMLElement, status: HTMLElement, run: (started: () => void) => Promise<string>): () => Promise<void>,
 *   clear(node: HTMLElement): void,
 * }} kcmLive
 * @property {{ work: import("../work/work.mjs").Work, verdicts: import("../work/verdicts.mjs").Verdicts }} kcmWork
 */
const { kcmLive, kcmWork } = /** @type {Globals} */ (/** @type {unknown} */ (window));

export const { Cell, Widget, ask, clear, runner } = kcmLive;
export const { work, verdicts } = kcmWork;
