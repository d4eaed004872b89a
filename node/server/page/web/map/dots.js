// Many thousand devices as squares of a few pixels, written straight into an image.
import { NEVER_REPORTED, NO_CONTACT, OUT_OF_SERVICE, SILENT_HOURS, city } from "../city.js";
import { channels, mix, palette } from "./palette.js";

/** Indexes of shades; those up to 100 are the levels of lamps. */
const PLAIN = 101;
const SILENT = 102;
const UNHEARD = 103;

/** Colours as pixels. */
function shades() {
  const { unlit, glow, edge, ink, quiet } = palette();
  const colours = [...Array.from({ length: 101 }, (_, level) => mix(unlit, glow, Math.sqrt(level / 100))), edge, ink, quiet];
  return Uint32Array.from(colours.map(channels), ([red, green, blue]) => (255 << 24) | (blue << 16) | (green << 8) | red);
}

export class Dots {
  constructor() {
    this.canvas = document.createElement("canvas");
    /** @type {ImageData | undefined} */
    this.image = undefined;
  }

  /** @param {CanvasRenderingContext2D} context @param {Uint32Array} devices @param {import("./painter.js").Viewport} view */
  paint(context, devices, { left, top, resolution, width, height, ratio }) {
    const { x, y, state, level, kind, kinds } = city.value;
    if (this.image?.width !== width || this.image.height !== height) {
      this.image = context.createImageData(width, height);
      Object.assign(this.canvas, { width, height });
    }
    const pixels = new Uint32Array(this.image.data.buffer).fill(0);
    const colours = shades();
    const lamp = kinds.indexOf("luminaire");
    const size = Math.round((devices.length > 50_000 ? 2 : 3) * ratio);
    for (let place = 0; place < devices.length; place += 1) {
      const device = devices[place];
      let shade = kind[device] === lamp ? Math.min(level[device], PLAIN) : PLAIN;
      if (state[device] === NO_CONTACT || state[device] === OUT_OF_SERVICE || state[device] === SILENT_HOURS) shade = SILENT;
      if (state[device] === NEVER_REPORTED) shade = UNHEARD;
      const across = Math.round((x[device] - left) / resolution - size / 2);
      const down = Math.round((top - y[device]) / resolution - size / 2);
      for (let row = Math.max(down, 0); row < Math.min(down + size, height); row += 1) {
        for (let column = Math.max(across, 0); column < Math.min(across + size, width); column += 1) pixels[row * width + column] = colours[shade];
      }
    }
    /** @type {CanvasRenderingContext2D} */ (this.canvas.getContext("2d")).putImageData(this.image, 0, 0);
    context.drawImage(this.canvas, 0, 0);
  }
}
