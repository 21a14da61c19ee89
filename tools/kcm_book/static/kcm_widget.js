// Shows figures that the reader's code computed in an Explorer, in place of the stored ones.
//
// A control's initial value can come from that code. For example, the reader sets BACKOFF_BASE to
// 20. The next run reports that initial value, so the slider gets a step for it, and moves there.
// It stays where it is only if the reader has moved it since the edit.
(() => {
  "use strict";
  const { make } = window.kcmLive;
  const shape = (controls) => JSON.stringify(controls.map(({ label, kind }) => [label, kind]));
  const initialOf = ({ initial, options, start }) => initial ?? options[start];

  function makeControl({ label, kind }) {
    const root = make("label");
    root.append(make("span", label));
    if (kind === "select") root.append(make("select"));
    else root.append(Object.assign(make("input"), { type: "range", min: 0 }), make("span", "", "kcm-value"));
    return root;
  }

  function showValue(slider, text) {
    slider.setAttribute("aria-valuetext", text);
    slider.nextElementSibling.textContent = text;
  }

  // Changes a field in place, so that it keeps the focus.
  function setChoices(field, options, index) {
    field.dataset.options = JSON.stringify(options); // for kcm_link.js
    if (field.type === "range") {
      field.max = options.length - 1;
      field.value = index;
      showValue(field, options[index]);
    } else {
      field.replaceChildren(...options.map((option, i) => new Option(option, option, false, i === index)));
    }
  }

  window.kcmLive.Widget = class {
    #panel;
    #controls;
    #stored;
    // The labels of the controls that the reader has moved since their last edit.
    #moved = new Set();

    // Returns a widget without stored figures.
    static create(moved) {
      const root = make("figure", undefined, "kcm-explorer");
      const data = Object.assign(make("script", '{"controls": []}'), { type: "application/json" });
      const plot = make("div", undefined, "kcm-plot");
      plot.setAttribute("role", "img");
      plot.style.height = "320px";
      const caption = make("figcaption");
      caption.setAttribute("aria-live", "polite");
      root.append(make("p", "", "kcm-question"), make("div", undefined, "kcm-controls"), plot, caption, data);
      return new this(root, moved);
    }

    // `moved` is called when a control changes, and returns whether it computes the new figure.
    constructor(root, moved) {
      this.root = root;
      this.plot = root.querySelector(".kcm-plot");
      this.#panel = root.querySelector(".kcm-controls");
      const { controls, question, alt } = JSON.parse(root.querySelector("script").textContent);
      this.#controls = controls;
      this.#stored = { controls, question, alt, labels: [...this.#panel.children] };
      this.#panel.addEventListener("input", (event) => {
        const { target } = event;
        const { label, options } = this.#controls[this.#fields.indexOf(target)];
        this.#moved.add(label);
        if (!moved()) return;
        event.stopPropagation(); // before kcm_book.js shows the stored figure
        if (target.type === "range") showValue(target, options[target.value]);
      }, { capture: true });
    }

    get #fields() { return [...this.#panel.querySelectorAll("input, select")]; }

    get #settings() {
      return Object.fromEntries(this.#fields.map((field, i) =>
        [this.#controls[i].label, this.#controls[i].options[field.selectedIndex ?? field.value]]));
    }

    // The part of a request that is about the controls. See kcm_book.in_pyodide.in_chapter.
    get choices() {
      const unmoved = this.#controls.filter(({ label }) => !this.#moved.has(label));
      return { settings: this.#settings, initial: Object.fromEntries(unmoved.map((control) => [control.label, initialOf(control)])) };
    }

    forgetMoves() { this.#moved.clear(); }

    show({ figure, caption, question, controls }) {
      const settings = this.#settings;
      if (shape(controls) !== shape(this.#controls)) this.#panel.replaceChildren(...controls.map(makeControl));
      for (const [i, { label, options, start }] of controls.entries()) {
        const isChosen = this.#moved.has(label) && options.includes(settings[label]); // perhaps during the run
        setChoices(this.#fields[i], options, isChosen ? options.indexOf(settings[label]) : start);
      }
      this.#describe(controls, question, caption);
      this.root.querySelector("figcaption").textContent = caption;
      this.plot.dispatchEvent(new CustomEvent("kcm-draw", { bubbles: true, detail: figure }));
    }

    showStored() {
      const { controls, question, alt, labels } = this.#stored;
      const before = new Map(this.#controls.map((control) => [control.label, initialOf(control)]));
      this.#panel.replaceChildren(...labels);
      for (const [i, { label, options, start }] of controls.entries()) {
        const field = this.#fields[i];
        // A control stays where it is, unless the reader's edit has moved it.
        const position = Math.min(field.selectedIndex ?? field.valueAsNumber, options.length - 1);
        setChoices(field, options, before.get(label) === options[start] ? position : start);
      }
      this.#describe(controls, question, alt);
      for (const field of this.#fields) field.dispatchEvent(new CustomEvent("input"));
      this.forgetMoves();
    }

    #describe(controls, question, alt) {
      this.#controls = controls;
      this.root.querySelector(".kcm-question")?.replaceChildren(question);
      this.plot.setAttribute("aria-label", alt);
    }
  };
})();
