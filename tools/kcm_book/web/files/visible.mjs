/**
 * Returns whether an element is displayed. Safari has `checkVisibility` only since 17.4.
 * @param {Element} element
 */
export function isVisible(element) {
  // The content of a closed fold can still have a size.
  return element.getClientRects().length > 0 && !element.closest("details:not([open]) > :not(summary)");
}
