// Gives CodeMirror the metrics of the preview in kcm_live.css, and the colors of the page's theme.
import { EditorView, tooltips } from "@codemirror/view";

const BORDER = "1px solid var(--pst-color-border)";
const HEADER_HEIGHT = 56; // in pixels; the page's header stays on top of the article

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
  "@media (max-width: 600px)": {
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

export const theme = [styles, tooltips({ tooltipSpace }), EditorView.cursorScrollMargin.of({ x: 5, y: HEADER_HEIGHT })];
