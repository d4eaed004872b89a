// Declares the ids and variables of the page's English texts for the compiler, and fails if a text is not used.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { FluentResource } from "@fluent/bundle";

const here = fileURLToPath(new URL(".", import.meta.url));

/** All files below a directory that have an ending, as one text. @param {string} directory @param {string} ending */
function readAll(directory, ending) {
  const names = readdirSync(join(here, directory), { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(ending));
  return names.map((name) => readFileSync(join(here, directory, name), "utf8")).join("\n");
}

/** The type of the arguments that follow the id. A count, and whatever selects a variant, is a number. @param {unknown} pattern */
function argumentsOf(pattern) {
  const tree = JSON.stringify(pattern);
  const names = new Set([...tree.matchAll(/"type":"var","name":"(\w+)"/g)].map(([, name]) => name));
  const isNumber = (/** @type {string} */ name) => name === "count" || tree.includes(`"selector":{"type":"var","name":"${name}"`);
  const members = [...names].map((name) => `${name}: ${isNumber(name) ? "number" : "string | number"}`);
  return members.length > 0 ? `[{ ${members.join(", ")} }]` : "[]";
}

const texts = new FluentResource(readAll("../../../locales/en/page", ".ftl")).body.map(({ id, value }) => ({ id: id.replace(/^page-/, ""), value }));
const declarations = texts.map(({ id, value }) => `  "${id}": ${argumentsOf(value)};\n`);
writeFileSync(join(here, "page-texts.d.ts"), `interface PageTexts {\n${declarations.join("")}}\n`);

const script = readAll("../web", ".js");
const rust = readAll("../src", ".rs") + readAll("../../../../actors/model/src", "device_settings.rs");
const named = [...script.matchAll(/\b(?:t|inAllLanguages|vocabulary)\("([\w-]+)"/g), ...rust.matchAll(/"page-([\w-]+)"/g)].map(([, id]) => id);
const groups = [...script.matchAll(/\b(?:t|optionalText|vocabulary)\(`([\w-]+)-\$|\btitled\("([\w-]+)"/g)].map(([, ofTemplate, ofChoices]) => `${ofTemplate ?? ofChoices}-`);
const faults = [
  ...texts.filter(({ id }) => !named.includes(id) && !groups.some((group) => id.startsWith(group))).map(({ id }) => `page-${id} is not used`),
  ...named.filter((name) => !texts.some(({ id }) => id === name)).map((name) => `there is no text page-${name}`),
  ...groups.filter((group) => !texts.some(({ id }) => id.startsWith(group))).map((group) => `no text begins with page-${group}`),
];
for (const fault of faults) console.error(`node/locales/en/page: ${fault}`);
process.exitCode = faults.length > 0 ? 1 : 0;
