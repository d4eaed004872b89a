// Chromium as the page has to live with it: without WebGL and without the internet.
import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";
import { chromium } from "playwright-core";

/**
 * Starts the Chromium on the PATH, in which every host but 127.0.0.1 is mapped to none.
 * @param {string[]} [rules] Exceptions, such as `MAP kvarter.example:443 127.0.0.1:8443`.
 */
export function launchBrowser(rules = []) {
  return chromium.launch({
    executablePath: chromiumPath(),
    // Chromium refuses to start as root with its sandbox.
    chromiumSandbox: process.getuid?.() !== 0,
    args: [
      "--disable-gpu",
      "--disable-software-rasterizer",
      `--host-resolver-rules=${[...rules, "MAP * ~NOTFOUND", "EXCLUDE 127.0.0.1"].join(", ")}`,
    ],
  });
}

function chromiumPath() {
  const directories = (process.env.PATH ?? "").split(delimiter);
  // The shell is the same engine without windows, and needs less processor time.
  const paths = ["chromium-headless-shell", "chromium"].flatMap((name) => directories.map((directory) => join(directory, name)));
  const path = paths.find((candidate) => {
    try {
      accessSync(candidate, constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
  if (!path) throw new Error("there is no `chromium` on the PATH; Debian has it as a package of that name");
  return path;
}
