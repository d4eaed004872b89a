// Rows of lists, and the rules that Rust has too. They need no browser.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { listOfNamed, namedRows } from "../../web/list.js";
import { fits, hasUnpricedPart, rejection, reopening, sum } from "../../web/rules.js";
import { linkOf, voterOf } from "../../web/secrets.js";

const examples = (/** @type {string} */ name) => JSON.parse(readFileSync(new URL(`../../../../tests/${name}.json`, import.meta.url), "utf8"));

test("the rules of records and gains are those of the Rust code", () => {
  const { gains, ideas, ...others } = examples("shared-rules");
  const plain = (/** @type {object} */ values) => Object.fromEntries(Object.entries(values).map(([name, value]) => [name, Object.values(value)[0] ?? null]));
  const changes = [rejection("report", "No."), rejection("idea", "No."), reopening(20_000)];
  assert.deepEqual(changes.map(plain), [others.report_rejection, others.idea_rejection, others.reopening]);
  for (const idea of ideas) assert.equal(fits({ texts: idea }, { budget: idea.budget, texts: { currency: idea.round_currency } }), idea.fits);
  const gainOf = (/** @type {number[]} */ [amount, unpriced, money, co2]) => ({ amount, unpriced, money, co2 });
  for (const example of gains) {
    const total = sum(example.parts.map(gainOf));
    assert.deepEqual([total, hasUnpricedPart(total)], [gainOf(example.sum), example.has_unpriced_part]);
  }
});

test("codes and links are those that the command line makes", async () => {
  const { codes, links } = examples("codes-and-links");
  for (const { key, number, round, ...expected } of codes) assert.deepEqual(await voterOf(key, number, round), expected);
  for (const { secret, ...expected } of links) assert.deepEqual(await linkOf(secret), expected);
});

test("an added column shifts nothing in new lists or in old ones", () => {
  const columns = Object.entries({ district: "TEXT", stage: "INTEGER", crews: "INTEGER" }).map(([name, type]) => ({ name, type: `VALUE_TYPE_${type}` }));
  const stages = { name: "stages", type: "VALUE_TYPE_LIST", columns };
  const old = namedRows(stages, { text: '["quay",2,"park",3,"hill",4]' });
  assert.deepEqual(old, [{ district: "quay", stage: 2 }, { district: "park", stage: 3 }, { district: "hill", stage: 4 }]);
  assert.deepEqual(namedRows(stages, listOfNamed(stages, old)), old.map((row) => ({ ...row, crews: 0 })));
});
