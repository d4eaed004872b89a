// Makes the files of `../web/vendor`, or of the directory that is given: what `vendor/` exports, minified, the font and the
// icons, each with the licences of its packages. Run it after a change of `vendor/` or `package-lock.json`.
// In `../web/vendor`, the font and the icons are links, so their files in `node/assets` are written.
import { copyFile, mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { iconModule } from "./icons.js";

const here = dirname(fileURLToPath(import.meta.url));
const directory = resolve(process.argv[2] ?? join(here, "../web/vendor"));

const { metafile, outputFiles } = await build({
  absWorkingDir: here,
  entryPoints: [
    { in: "vendor/fluent.js", out: "fluent" },
    { in: "vendor/ol.js", out: "ol" },
    { in: "vendor/preact.js", out: "preact" },
    { in: "vendor/uplot.js", out: "uplot" },
    { in: "node_modules/ol/ol.css", out: "ol" },
    { in: "node_modules/uplot/dist/uPlot.min.css", out: "uplot" },
  ],
  outdir: ".",
  bundle: true,
  format: "esm",
  minify: true,
  target: "es2022",
  metafile: true,
  write: false,
});

await mkdir(directory, { recursive: true });
for (const { path, text } of outputFiles) {
  const name = basename(path);
  const { inputs, exports } = metafile.outputs[name];
  const packages = Object.keys(inputs).flatMap((input) => /.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(input) ?? []);
  const licences = await Promise.all([...new Set(packages)].sort().map(licence));
  await writeFile(join(directory, name), `${text}/*!\n${licences.join("\n\n")}\n*/\n`);

  if (name.endsWith(".js")) {
    const names = exports.includes("default") ? "{ default }" : "*";
    const types = `export ${names} from "../../check/vendor/${name}";\n`;
    await writeFile(join(directory, name.replace(/js$/, "d.ts")), types);
  }
}

const inter = "node_modules/@fontsource-variable/inter";
const face = '@font-face{font-family:Inter;font-weight:100 900;font-display:swap;src:url(inter.woff2) format("woff2")}';
await copyFile(join(here, inter, "files/inter-latin-wght-normal.woff2"), join(directory, "inter.woff2"));
await writeFile(join(directory, "inter.css"), `${face}\n/*!\n${await licence(inter)}\n*/\n`);

await writeFile(join(directory, "icons.js"), `${await iconModule()}/*!\n${await licence("node_modules/lucide-static")}\n*/\n`);
await writeFile(join(directory, "icons.d.ts"), "export const ICONS: Record<string, string | undefined>;\n");

/**
 * The name, version and licence of the package in `path`, as text for a comment.
 * @param {string} path
 */
async function licence(path) {
  const { name, version, license, author } = JSON.parse(await readFile(join(here, path, "package.json"), "utf8"));
  const file = (await readdir(join(here, path))).find((entry) => /^licen[cs]e/i.test(entry));
  if (!file && license !== "Apache-2.0") throw new Error(`${name} ${version} has no licence file`);
  const text = file ? await readFile(join(here, path, file), "utf8") : `By ${author}\n\n${await apacheTerms()}`;
  if (text.includes("*/")) throw new Error(`the licence of ${name} ${version} would end the comment that it is put in`);
  return `${name} ${version}\n\n${text.trim()}`;
}

/** For a package that names this licence without including it. */
async function apacheTerms() {
  const text = await readFile(join(here, "node_modules/htm/LICENSE"), "utf8");
  return text.split("APPENDIX")[0];
}
