// Shows a row from rows.mjs in CodeMirror.
import { WidgetType } from "@codemirror/view";

export class RowWidget extends WidgetType {
  /** @param {(view: import("@codemirror/view").EditorView) => HTMLElement} render */
  constructor(render) {
    super();
    this.render = render;
  }

  /** @param {import("@codemirror/view").EditorView} view */
  toDOM(view) {
    return this.render(view);
  }
}
