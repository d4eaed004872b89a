// The vendored modules draw in Chromium, under the strictest policy that lets them load.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { after, before, test } from "node:test";
import { launchBrowser } from "./browser.js";
import { listen } from "./cluster.js";

const LIMIT = { timeout: 60_000 };
const DOCUMENT = `<!doctype html>
<link rel="stylesheet" href="/vendor/ol.css">
<link rel="stylesheet" href="/vendor/uplot.css">`;

const server = createServer(async (request, response) => {
  const path = request.url ?? "";
  response.setHeader("content-security-policy", "default-src 'none'; script-src 'self'; style-src 'self'");
  if (path === "/") {
    response.setHeader("content-type", "text/html").end(DOCUMENT);
  } else if (/^\/vendor\/\w+\.(css|js)$/.test(path)) {
    response.setHeader("content-type", path.endsWith(".js") ? "text/javascript" : "text/css");
    response.end(await readFile(new URL(`../../web${path}`, import.meta.url)));
  } else {
    response.writeHead(404).end();
  }
});

/** @type {import("playwright-core").Browser} */
let browser;
let origin = "";

before(async () => {
  origin = `http://127.0.0.1:${await listen(server)}`;
  browser = await launchBrowser();
});

after(async () => {
  await browser?.close();
  server.close();
});

/**
 * What `draw` returns in an empty page, which may ask for nothing elsewhere and report no error.
 * @template T
 * @param {() => Promise<T>} draw
 */
async function inPage(draw) {
  /** @type {string[]} */
  const problems = [];
  const page = await browser.newPage();
  page.on("pageerror", (error) => problems.push(String(error)));
  page.on("console", (message) => problems.push(message.text()));
  await page.route(
    (url) => url.origin !== origin,
    (route) => {
      problems.push(`asked for ${route.request().url()}`);
      return route.abort();
    },
  );
  await page.goto(origin);
  const drawn = await page.evaluate(draw);
  await page.close();
  assert.deepEqual(problems, []);
  return drawn;
}

test("an element follows its signal, and shows markup as text", LIMIT, async () => {
  const texts = await inPage(async () => {
    const { html, render, signal } = await import("/vendor/preact.js");
    const label = signal("quay/lamp-1");
    render(html`<p>${label}</p>`, document.body);
    const first = document.querySelector("p")?.textContent;
    const changed = new Promise((resolve) => {
      new MutationObserver(resolve).observe(document.body, { characterData: true, childList: true, subtree: true });
    });
    label.value = "<img>";
    await changed;
    return [first, document.querySelector("p")?.textContent];
  });
  assert.deepEqual(texts, ["quay/lamp-1", "<img>"]);
});

test("a chart draws its line", LIMIT, async () => {
  const pixels = await inPage(async () => {
    const { default: UPlot } = await import("/vendor/uplot.js");
    const { ctx } = await new Promise((resolve) => {
      const series = [{}, { stroke: "#ff0000", width: 2 }];
      const options = { width: 300, height: 200, series, hooks: { draw: [resolve] } };
      new UPlot(options, [[0, 60, 120], [1, 3, 2]], document.body);
    });
    const { data } = ctx.getImageData(0, 0, ctx.canvas.width, ctx.canvas.height);
    const red = new Uint32Array(new Uint8Array([255, 0, 0, 255]).buffer)[0];
    return new Uint32Array(data.buffer).filter((pixel) => pixel === red).length;
  });
  assert.ok(pixels > 200, `${pixels} pixels have the colour of the line`);
});

test("a map draws a point at its place", LIMIT, async () => {
  const pixels = await inPage(async () => {
    const ol = await import("/vendor/ol.js");
    const target = document.createElement("div");
    target.style.width = target.style.height = "200px";
    document.body.append(target);

    const center = ol.fromLonLat([10.2, 56.15]);
    const canvas = Object.assign(document.createElement("canvas"), { width: 200, height: 200 });
    const context = Object.assign(/** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d")), { fillStyle: "#ff0000" });
    const render = (/** @type {any} */ { coordinateToPixelTransform: [scaleX, , , scaleY, left, top] }) => {
      const x = scaleX * center[0] + left;
      const y = scaleY * center[1] + top;
      context.fillRect(x - 10, y - 10, 20, 20);
      return canvas;
    };
    const controls = ol.defaultControls().extend([new ol.ScaleLine()]);
    const map = new ol.Map({ target, controls, layers: [new ol.Layer({ render })], view: new ol.View({ center, zoom: 14 }) });
    await new Promise((resolve) => map.once("postrender", resolve));
    const row = target.querySelector("canvas")?.getContext("2d")?.getImageData(100, 100, 20, 1).data;
    return [row?.slice(0, 4), row?.slice(-4)].map((pixel) => pixel && [...pixel]);
  });
  assert.deepEqual(pixels, [[255, 0, 0, 255], [0, 0, 0, 0]]);
});
