// Shows the emergency number while words of danger are typed, and makes photos small before they are sent.
const form = /** @type {HTMLFormElement} */ (document.querySelector("form.details"));
const description = /** @type {HTMLTextAreaElement} */ (form.querySelector("textarea"));
const send = /** @type {HTMLButtonElement} */ (form.querySelector("button"));
const photos = /** @type {HTMLInputElement | null} */ (form.querySelector("input[type=file]"));
const danger = /** @type {HTMLElement} */ (document.getElementById("danger"));

description.addEventListener("input", () => {
  const words = ` ${description.value.toLowerCase().replace(/\P{L}/gu, " ")} `;
  danger.hidden = !danger.dataset.words?.split("|").some((word) => words.includes(word));
});

/** @param {File} file @param {number} sideMax in pixels */
async function scaledDown(file, sideMax) {
  const picture = await createImageBitmap(file);
  const scale = Math.min(1, sideMax / Math.max(picture.width, picture.height));
  const canvas = new OffscreenCanvas(Math.round(picture.width * scale), Math.round(picture.height * scale));
  const context = /** @type {OffscreenCanvasRenderingContext2D} */ (canvas.getContext("2d"));
  // Transparent pixels would be black in a JPEG.
  context.fillStyle = "white";
  context.fillRect(0, 0, canvas.width, canvas.height);
  context.drawImage(picture, 0, 0, canvas.width, canvas.height);
  picture.close();
  const jpeg = await canvas.convertToBlob({ type: "image/jpeg", quality: 0.9 });
  return new File([jpeg], file.name, { type: jpeg.type });
}

photos?.addEventListener("change", async () => {
  const smaller = new DataTransfer();
  send.disabled = true;
  // The portal judges a file that the browser cannot read.
  for (const file of photos.files ?? []) smaller.items.add(await scaledDown(file, Number(photos.dataset.side)).catch(() => file));
  photos.files = smaller.files;
  send.disabled = false;
});

form.addEventListener("submit", () => send.setAttribute("aria-busy", "true"));
window.addEventListener("pageshow", () => send.removeAttribute("aria-busy"));

export {};
