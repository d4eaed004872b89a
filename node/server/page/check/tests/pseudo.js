// The pseudo-language en-XA is English without an ASCII letter. A plain word on a page in it is not from a catalogue.
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** A directory for KVARTER_LANGUAGES that adds en-XA, as a town adds a language. It is removed when the test's process ends. */
export function pseudoLanguages() {
  const directory = mkdtempSync(join(tmpdir(), "kvarter-languages-"));
  process.once("exit", () => rmSync(directory, { recursive: true }));
  execFileSync(process.env.KVARTER ?? "kvarter", ["languages", "export", "en-XA", join(directory, "en-XA")]);
  return directory;
}

/**
 * Collects the words with two or more ASCII letters in a row that a person can see or hear on a page from now on, however briefly.
 * Code, the values of fields, and what is marked `translate="no"` are left out. The function that it returns tells where each was first.
 * @param {import("playwright-core").Page} page
 */
export async function watchUntranslated(page) {
  const found = await page.evaluateHandle(() => {
    const attributes = ["title", "aria-label", "placeholder", "alt"];
    /** @type {Map<string, string>} */
    const places = new Map();
    const look = () => {
      const texts = [document.title];
      for (const element of document.body.querySelectorAll("*")) {
        if (element.closest("script, style, code, kbd, [translate=no]")) continue;
        texts.push(...attributes.map((name) => element.getAttribute(name) ?? ""));
        if (element instanceof HTMLTextAreaElement) continue;
        const own = [...element.childNodes].filter((node) => node instanceof Text).map((node) => node.data);
        // A browser with scripts does not parse the markup in `noscript`.
        texts.push(...own.map((text) => (element.localName === "noscript" ? text.replace(/<[^>]*>/g, "") : text)));
      }
      for (const text of texts) {
        const fresh = text.match(/\p{L}+/gu)?.filter((word) => /[a-z]{2}/i.test(word) && !places.has(word));
        for (const word of fresh ?? []) places.set(word, `${location.pathname}: ${text}`);
      }
    };
    look();
    new MutationObserver(look).observe(document, { subtree: true, childList: true, characterData: true, attributeFilter: attributes });
    return places;
  });
  return () => found.evaluate((places) => [...places]);
}
