// Shows figures that the reader's code computed in an Explorer, in place of the stored ones.
(() => {
  "use strict";
  const { make } = window.kcmLive;
  const shape = (controls) => JSON.stringify(controls.map(({ label, kind, options }) => [label, kind, options]));

  function makeControl({ label, kind, options, start }) {
    const root = make("label");
    root.append(make("span", label));
    if (kind === "select") {
      root.append(make("select"));
      root.lastChild.append(...options.map((option, i) => new Option(option, option, false, i === start)));
    } else {
      const field = Object.assign(make("input"), { type: "range", min: 0, max: options.length - 1, value: start });
      field.setAttribute("aria-valuetext", options[start]);
      root.append(field, make("span", options[start], "kcm-value"));
    }
    return root;
  }

  window.kcmLive.Widget = class {
    #panel;
    #controls;
    #stored;

    // Returns a widget without stored figures.
    static create(moved) {
      const root = make("figure", undefined, "kcm-explorer");
      const data = Object.assign(make("script", '{"controls": []}'), { type: "application/json" });
      const plot = make("div", undefined, "kcm-plot");
      plot.setAttribute("role", "img");
      plot.style.height = "320px";
      root.append(make("p", "", "kcm-question"), make("div", undefined, "kcm-controls"), plot, make("figcaption"), data);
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
        if (!moved()) return;
        event.stopPropagation(); // before kcm_book.js shows the stored figure
        const { target } = event;
        if (target.type !== "range") return;
        const text = this.#controls[this.#fields.indexOf(target)].options[target.value];
        target.setAttribute("aria-valuetext", text);
        target.nextElementSibling.textContent = text;
      }, { capture: true });
    }

    get #fields() { return [...this.#panel.querySelectorAll("input, select")]; }

    get settings() {
      return Object.fromEntries(this.#fields.map((field, i) =>
        [this.#controls[i].label, this.#controls[i].options[field.selectedIndex ?? field.value]]));
    }

    show({ figure, caption, question, controls }) {
      if (shape(controls) !== shape(this.#controls)) this.#panel.replaceChildren(...controls.map(makeControl));
      this.#describe(controls, question, caption);
      this.root.querySelector("figcaption").textContent = caption;
      this.plot.dispatchEvent(new CustomEvent("kcm-draw", { bubbles: true, detail: figure }));
    }

    showStored() {
      const { controls, question, alt, labels } = this.#stored;
      this.#panel.replaceChildren(...labels);
      this.#describe(controls, question, alt);
      for (const field of this.#fields) field.dispatchEvent(new CustomEvent("input"));
    }

    #describe(controls, question, alt) {
      this.#controls = controls;
      this.root.querySelector(".kcm-question")?.replaceChildren(question);
      this.plot.setAttribute("aria-label", alt);
    }
  };
})();
