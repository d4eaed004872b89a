// The service worker of `/go/`. Without an answer from the portal, it serves what `drivers.js` has stored.
const WAIT_MS = 4000;

/** @param {Request} request */
async function answer(request) {
  const cache = await caches.open("drivers");
  const { pathname } = new URL(request.url);
  const stored = await cache.match(pathname, { ignoreVary: true });
  if (!stored) return fetch(request);
  /** @type {Promise<null>} */
  const late = new Promise((resolve) => setTimeout(resolve, WAIT_MS, null));
  const fresh = await Promise.race([fetch(request).catch(() => null), late]);
  if (!fresh || fresh.status === 429 || fresh.status >= 500) return stored;
  if (fresh.status === 403 || fresh.status === 404) await cache.delete(pathname);
  return fresh;
}

self.addEventListener("fetch", (/** @type {any} */ event) => {
  // Requests of scripts have no destination. They have to fail, so that the page knows that it is offline.
  if (event.request.destination) event.respondWith(answer(event.request));
});
