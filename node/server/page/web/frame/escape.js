// What the key Escape does: it closes what a button has opened, and otherwise goes back.
import { place } from "../place.js";

/** A button with `aria-expanded` closes its panel when it is pressed again. `data-closes` marks the button that cancels a form. */
const CLOSERS = 'button[aria-expanded="true"], button[data-closes], .account[open] > summary';

/** The button that closes the panel at the focus, or else the last open panel. */
function closer() {
  const focus = document.activeElement ?? document.body;
  const buttons = /** @type {HTMLElement[]} */ ([...document.querySelectorAll(CLOSERS)]).filter((button) => button.getClientRects().length > 0);
  const own = buttons.findLast((button) => button === focus || (button.matches("[data-closes]") && button.closest("form")?.contains(focus)));
  const preceding = buttons.findLast((button) => button.compareDocumentPosition(focus) & Node.DOCUMENT_POSITION_FOLLOWING);
  return own ?? preceding ?? buttons.at(-1);
}

export function closeOrGoBack() {
  const button = closer();
  if (button) {
    if (!button.matches("[data-closes]")) button.focus();
    button.click();
  } else if (window.history.length > 1 && place.value.path !== "/") {
    window.history.back();
  }
}
