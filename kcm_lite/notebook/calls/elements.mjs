// Creates the elements of a tree. Their content is always inserted as text.

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {string} [className]
 * @param {string} [text]
 */
export function make(tag, className, text) {
  const node = document.createElement(tag);
  if (className) node.className = `kcm-calls-${className}`;
  if (text !== undefined) node.textContent = text;
  return node;
}

/**
 * @param {string} text
 * @param {() => void} action
 */
export function button(text, action) {
  const node = Object.assign(make("button", "", text), { type: "button" });
  node.addEventListener("click", action);
  return node;
}

/**
 * @param {string} text
 * @param {string} href
 */
export function link(text, href) {
  return Object.assign(make("a", "", text), { href, target: "_blank", rel: "noopener" });
}

/** @param {...(string | Node)} content */
export function paragraph(...content) {
  const node = make("p");
  node.append(...content);
  return node;
}
