// The cluster and the browser that the tests of one file share. Each file runs in a process of its own.
import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { launchBrowser } from "./browser.js";
import { Cluster } from "./cluster.js";
import { joinedPage } from "./joined.js";

/** Set by `start`. @type {Cluster} */
export let cluster;
/** Set by `start`. @type {import("playwright-core").Browser} */
export let browser;
/** What went wrong in pages. The browser logs an error for each call that is denied. @type {string[]} */
export const problems = [];
/** The directory of the page. @type {string | undefined} */
let files;

/** @param {number} nodeCount @param {NodeJS.ProcessEnv} [settings] Variables for the nodes. @param {string[]} [rules] See `launchBrowser`. */
export async function start(nodeCount, settings, rules) {
  browser = await launchBrowser(rules);
  files = await joinedPage();
  cluster = await Cluster.start(nodeCount, { KVARTER_NODE__PAGE__FILES: files, ...settings });
}

export async function stop() {
  await browser?.close();
  await cluster?.stop();
  if (files) await rm(files, { recursive: true });
}

/** Also empties the list, so that a problem fails only one test. */
export function assertNoProblems() {
  assert.deepEqual(problems.splice(0), []);
}

/** For files whose tests share no page. An open page keeps drawing, which slows later tests and can add to their problems. */
export async function closeWindows() {
  await Promise.all(browser.contexts().map((context) => context.close()));
}
