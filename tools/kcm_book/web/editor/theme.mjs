// Gives CodeMirror the metrics of the preview in kcm_live.css, and the colors of the page's theme.
import { EditorView, tooltips, ViewPlugin } from "@codemirror/view";

const BORDER = "1px solid var(--pst-color-border)";
const HEADER_HEIGHT = 56; // in pixels; the page's header stays on top of the article
const PHONE = "(max-width: 600px)";
// A phone has no room beside the code, so a hint covers the header, and completions appear below it.
const LIST_HEIGHT = 66;
const LINES_ABOVE_CURSOR = 3;
const SHOWN = ':not([style*="-10000px"])'; // where CodeMirror puts a tooltip whose line is out of view

const styles = EditorView.theme({
  "&.cm-focused": { outline: "none" },
  ".cm-scroller": { font: "inherit" },
  ".cm-content": { padding: ".75rem 0", caretColor: "var(--pst-color-text-base)" },
  ".cm-content:focus-visible": { outline: "none", boxShadow: "none" },
  ".cm-line": { padding: "0 var(--kcm-padding)" },
  ".cm-gutters": { color: "var(--pst-color-text-muted)", background: "var(--pst-color-surface)", border: "0" },
  ".cm-lineNumbers .cm-gutterElement": {
    position: "relative", width: "var(--kcm-gutter)", padding: "0 var(--kcm-sign) 0 0", fontSize: "var(--kcm-number-size)",
  },
  ".cm-tooltip": {
    maxWidth: "min(40rem, 94vw)", color: "var(--pst-color-text-base)", background: "var(--pst-color-background)",
    border: BORDER, borderRadius: ".25rem", boxShadow: "0 2px 8px rgb(0 0 0 / 20%)", zIndex: "1100",
  },
  ".cm-tooltip.cm-tooltip-autocomplete > ul": { maxWidth: "min(26rem, 92vw)", maxHeight: "16em", font: "inherit" },
  ".cm-tooltip.cm-tooltip-autocomplete > ul > li": { padding: ".2rem .5rem" },
  ".cm-tooltip-autocomplete ul li[aria-selected]": { color: "var(--pst-color-background)", background: "var(--pst-color-primary)" },
  ".cm-tooltip.cm-completionInfo": { padding: "0" },
  ".cm-completionDetail": { marginLeft: "1em", fontSize: ".9em", fontStyle: "normal" },
  ".cm-diagnostic": { fontFamily: "var(--pst-font-family-base)" },
  [`@media ${PHONE}`]: {
    [`.cm-tooltip${SHOWN}`]: {
      position: "fixed !important", inset: "var(--kcm-screen-top, 0px) 0 auto !important", height: `${HEADER_HEIGHT}px !important`,
      maxWidth: "none", overflowY: "auto", lineHeight: "1rem", borderRadius: "0",
    },
    [`.cm-tooltip.cm-tooltip-autocomplete${SHOWN}`]: { height: "auto !important", marginTop: `${HEADER_HEIGHT}px` },
    ".cm-tooltip.cm-tooltip-autocomplete > ul": { display: "flex", flexWrap: "wrap", maxWidth: "none", maxHeight: `${LIST_HEIGHT}px` },
    ".cm-tooltip.cm-tooltip-autocomplete > ul > li": { padding: ".55rem .7rem" },
    ".cm-completionInfo, .cm-completionDetail": { display: "none" },
    ".cm-content": { flexShrink: "1", minWidth: "0", whiteSpace: "pre-wrap", overflowWrap: "anywhere" },
    ".cm-line": {
      paddingLeft: "calc(var(--kcm-padding) + var(--kcm-indent) / 2 + 3ch)", textIndent: "calc(var(--kcm-indent) / -2 - 3ch)",
    },
    ".kcm-indentation": { letterSpacing: "-.5ch" },
    ".kcm-may-break::after": { content: '"\\200b"' },
  },
});

function tooltipSpace() {
  const { clientWidth, clientHeight } = document.documentElement;
  return { top: HEADER_HEIGHT, left: 0, right: clientWidth, bottom: clientHeight };
}

// A phone's keyboard can push the top of the window off the screen.
const followScreen = ViewPlugin.define(({ dom }) => {
  const follow = () => dom.style.setProperty("--kcm-screen-top", `${visualViewport?.offsetTop ?? 0}px`);
  const events = ["scroll", "resize"];
  for (const name of events) visualViewport?.addEventListener(name, follow);
  follow();
  return { destroy: () => events.forEach((name) => visualViewport?.removeEventListener(name, follow)) };
});

// A scroll margin would do this too, but CodeMirror shows no tooltip for a line inside that margin.
const roomForHints = EditorView.updateListener.of(({ view, docChanged }) => {
  if (!docChanged || !view.hasFocus || !matchMedia(PHONE).matches) return;
  view.requestMeasure({
    read: () => view.coordsAtPos(view.state.selection.main.head)?.top ?? Infinity,
    write(top) {
      const limit = (visualViewport?.offsetTop ?? 0) + HEADER_HEIGHT + LIST_HEIGHT + LINES_ABOVE_CURSOR * view.defaultLineHeight;
      if (top < limit) scrollBy(0, top - limit);
    },
  });
});

export const theme = [styles, tooltips({ tooltipSpace }), followScreen, roomForHints, EditorView.cursorScrollMargin.of({ x: 5, y: HEADER_HEIGHT })];
