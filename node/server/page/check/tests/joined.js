// The page with its modules joined into a few files. Each test opens new windows, and a window takes three times the processor time
// if it loads the 250 files one by one. The tests of languages, the login and proxies load those files.
import { cp, mkdtemp, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "esbuild";

const WEB = join(import.meta.dirname, "../../web");

/** Writes the page into a new directory, and returns that. The modules that the running tests import keep their addresses. */
export async function joinedPage() {
  const directory = await mkdtemp(join(tmpdir(), "kvarter-web-"));
  await cp(WEB, directory, { recursive: true, filter: (path) => !path.endsWith(".js") });
  const tests = await Promise.all([process.argv[1], join(import.meta.dirname, "page.js")].map((file) => readFile(file, "utf8")));
  const imported = Array.from(tests.join().matchAll(/import\("\/([^"]+)"\)/g), ([, path]) => path);
  await build({
    absWorkingDir: WEB,
    entryPoints: [...new Set(["app.js", "style.css", ...imported])],
    outbase: ".",
    outdir: directory,
    bundle: true,
    splitting: true,
    format: "esm",
    loader: { ".woff2": "file" },
    // The node makes the catalogues.
    external: ["*/catalogues.js"],
  });
  return directory;
}
