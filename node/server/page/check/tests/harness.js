// The cluster and the browser that the tests of one file share. Each file runs in a process of its own.
import assert from "node:assert/strict";
import { launchBrowser } from "./browser.js";
import { Cluster } from "./cluster.js";

/** Set by `start`. @type {Cluster} */
export let cluster;
/** Set by `start`. @type {import("playwright-core").Browser} */
export let browser;
/** What went wrong in pages. The browser logs an error for each call that is denied. @type {string[]} */
export const problems = [];

/** @param {number} nodeCount @param {Record<string, string>} [settings] Variables for the nodes. @param {string[]} [rules] See `launchBrowser`. */
export async function start(nodeCount, settings, rules) {
  browser = await launchBrowser(rules);
  cluster = await Cluster.start(nodeCount, settings);
}

export async function stop() {
  await browser?.close();
  await cluster?.stop();
}

/** Also empties the list, so that a problem fails only one test. */
export function assertNoProblems() {
  assert.deepEqual(problems.splice(0), []);
}

/** For files whose tests share no page. An open page keeps drawing, which slows later tests and can add to their problems. */
export async function closeWindows() {
  await Promise.all(browser.contexts().map((context) => context.close()));
}
