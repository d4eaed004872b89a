// Keeps a live page up to date. Each page also works without scripts.
const REFRESH_MS = 10_000;

/** Fetches a page of the portal. @param {string | URL} url */
export async function fetchPage(url) {
  const response = await fetch(url, { signal: AbortSignal.timeout(REFRESH_MS) });
  if (!response.ok) throw new Error(`status ${response.status}`);
  return new DOMParser().parseFromString(await response.text(), "text/html");
}

/** Replaces the children of `shown` that differ, but not one that the visitor is using. @param {Element} shown @param {Element} fresh */
function update(shown, fresh) {
  const parts = [...fresh.children];
  if (parts.length !== shown.children.length) return shown.replaceChildren(...parts);
  [...shown.children].forEach((part, index) => {
    if (part.isEqualNode(parts[index]) || part.querySelector("input:focus, textarea:focus")) return;
    const focused = [...part.querySelectorAll("a, button")].findIndex((control) => control === document.activeElement);
    part.replaceWith(parts[index]);
    /** @type {HTMLElement | undefined} */ (parts[index].querySelectorAll("a, button")[focused])?.focus({ preventScroll: true });
  });
}

/** @param {HTMLInputElement} toggle */
async function refresh(toggle) {
  const isWanted = toggle.checked && !document.hidden;
  const page = isWanted ? await fetchPage(location.href).catch(() => null) : null;
  const fresh = page?.querySelector("main");
  const shown = document.querySelector("main");
  if (shown && fresh) update(shown, fresh);
  else document.getElementById("age")?.removeAttribute("hidden");
}

const toggle = document.getElementById("live");
if (toggle instanceof HTMLInputElement) {
  toggle.parentElement?.removeAttribute("hidden");
  setInterval(() => refresh(toggle), REFRESH_MS);
  toggle.addEventListener("change", () => refresh(toggle));
  document.addEventListener("visibilitychange", () => refresh(toggle));
}
