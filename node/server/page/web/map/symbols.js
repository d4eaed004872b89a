// The symbols of the map. Each is drawn once, and then copied from its small canvas.
import { drawIcon } from "../parts/icon.js";
import { signal } from "../vendor/preact.js";
import { channels, mix, palette } from "./palette.js";

/** @typedef {import("./palette.js").Colour} Colour @typedef {CanvasRenderingContext2D} Context */

const FONT = "600 12px Inter, system-ui, sans-serif";
/** Texts make the number of sprites unbounded. */
const SPRITES_MAX = 2000;

/** Texts that were drawn before have to be drawn again. */
export const hasFont = signal(false);
document.fonts.load(FONT).then(() => (hasFont.value = true), () => {});

/** @param {Context} context @param {number} radius @param {string} fill @param {string} [outline] */
function disc(context, radius, fill, outline) {
  context.beginPath();
  context.arc(0, 0, radius, 0, 2 * Math.PI);
  finish(context, fill, outline);
}

/** @param {Context} context @param {number} width @param {number} height @param {number} radius @param {string} fill @param {string} [outline] */
function box(context, width, height, radius, fill, outline) {
  context.beginPath();
  context.roundRect(-width / 2, -height / 2, width, height, radius);
  finish(context, fill, outline);
}

/** @param {Context} context @param {string} fill @param {string} [outline] */
function finish(context, fill, outline) {
  context.fillStyle = fill;
  context.fill();
  if (!outline) return;
  context.strokeStyle = outline;
  context.stroke();
}

/** @param {Context} context @param {string} text @param {string} colour @param {number} [x] */
function write(context, text, colour, x = 0) {
  context.fillStyle = colour;
  context.fillText(text, x, 0.5);
}

/** @param {Context} context @param {string} name @param {number} size @param {string} colour */
const icon = (context, name, size, colour, x = 0) => drawIcon(context, name, { x, y: 0, size, colour });

/** The colour of what stands on a fill. @param {Colour} fill */
const inkOn = (fill) => palette()[fill === "yellow" ? "black" : fill === "ink" ? "panel" : fill === "panel" ? "ink" : "white"];

/** @param {Colour} fill */
const outlineOf = (fill) => palette()[fill === "panel" ? "edge" : "land"];

/** @param {string} text */
function widthOf(text) {
  const context = /** @type {Context} */ (document.createElement("canvas").getContext("2d"));
  context.font = FONT;
  return Math.ceil(context.measureText(text).width);
}

/** `draw` has the middle of the symbol at 0, 0. @typedef {{width: number, height?: number, draw: (context: Context) => void}} Drawing */

const DRAWINGS = {
  /** @param {Colour} colour @param {number} radius @returns {Drawing} */
  dot: (colour, radius) => ({ width: 2 * radius, draw: (context) => disc(context, radius, palette()[colour]) }),

  /** A device without contact. @param {number} radius @returns {Drawing} */
  hollow: (radius) => ({
    width: 2 * radius,
    draw(context) {
      context.lineWidth = 1;
      disc(context, radius, palette().land, palette().quiet);
    },
  }),

  /** @param {number} level 0 to 100 @param {number} reach of its light, pixels @returns {Drawing} */
  lamp: (level, reach) => ({
    width: level > 0 ? 2 * reach : reach,
    draw(context) {
      const { glow, lit, unlit } = palette();
      const share = level / 100;
      if (level > 0) {
        const light = context.createRadialGradient(0, 0, 0, 0, 0, reach * (0.6 + 0.4 * share));
        for (const [stop, strength] of [[0, 0.75], [0.25, 0.42], [0.6, 0.12], [1, 0]]) {
          light.addColorStop(stop, `rgb(${channels(glow).join(" ")} / ${strength * (0.35 + 0.65 * share)})`);
        }
        context.fillStyle = light;
        context.fillRect(-reach, -reach, 2 * reach, 2 * reach);
      }
      disc(context, Math.min(4, 0.7 + reach / 18), level > 0 ? mix(glow, lit, share) : unlit);
    },
  }),

  /** @param {string} name of an icon @param {Colour} fill @returns {Drawing} */
  badge: (name, fill) => ({
    width: 26,
    draw(context) {
      disc(context, 13, palette()[fill], outlineOf(fill));
      icon(context, name, 15, inkOn(fill));
    },
  }),

  /** A device without contact. @param {string} name of an icon @returns {Drawing} */
  silent: (name) => ({
    width: 24,
    draw(context) {
      context.setLineDash([3, 3]);
      disc(context, 12, palette().land, palette().quiet);
      context.setLineDash([]);
      icon(context, name, 13, palette().quiet);
    },
  }),

  /** An icon in a ring that is filled to a level. @param {string} name @param {number} level 0 to 100 @returns {Drawing} */
  gauge: (name, level) => ({
    width: 30,
    draw(context) {
      context.lineWidth = 3;
      disc(context, 13, palette().panel, mix(palette().land, palette().edge, 0.5));
      context.beginPath();
      context.arc(0, 0, 13, -Math.PI / 2, (level / 50 - 0.5) * Math.PI);
      context.strokeStyle = palette().accent;
      context.stroke();
      icon(context, name, 14, palette().ink);
    },
  }),

  /** @param {string} text @param {Colour} fill @param {string} [name] of an icon before the text @returns {Drawing} */
  pill(text, fill, name) {
    const width = Math.max(28, widthOf(text) + (name ? 33 : 14));
    return {
      width,
      height: 22,
      draw(context) {
        box(context, width, 22, 6, palette()[fill], outlineOf(fill));
        if (name) icon(context, name, 14, inkOn(fill), 13 - width / 2);
        write(context, text, inkOn(fill), name ? 9 : 0);
      },
    };
  },

  /** @param {number} level 0 to 100 @param {Colour} colour @returns {Drawing} */
  bin: (level, colour) => ({
    width: 14,
    height: 18,
    draw(context) {
      box(context, 12, 16, 3, palette().panel);
      context.save();
      context.clip();
      context.fillStyle = palette()[colour];
      context.fillRect(-6, 8 - level * 0.16, 12, 16);
      context.restore();
      box(context, 12, 16, 3, "transparent", palette()[colour]);
    },
  }),

  /** A bin whose level is unknown. @returns {Drawing} */
  unknownBin: () => ({ width: 18, draw: (context) => icon(context, "trash-2", 18, palette().quiet) }),

  /** @param {number} phase that has green; 0: none @returns {Drawing} */
  signal: (phase) => ({
    width: 22,
    height: 40,
    draw(context) {
      const { black, edge, red, green, white } = palette();
      box(context, 22, 40, 9, black, edge);
      context.translate(0, -9);
      disc(context, 7, phase === 0 ? red : mix(black, red, 0.25));
      context.translate(0, 18);
      disc(context, 8, phase === 0 ? mix(black, green, 0.3) : green);
      if (phase > 0) write(context, String(phase), white);
    },
  }),

  /** A stop of a tour. @param {number} number @param {Colour} fill @returns {Drawing} */
  stop(number, fill) {
    const width = Math.max(22, widthOf(String(number)) + 8);
    return {
      width,
      height: 22,
      draw(context) {
        context.lineWidth = 2;
        box(context, width, 22, 11, palette()[fill], palette().land);
        write(context, String(number), fill === "quiet" ? palette().land : inkOn(fill));
      },
    };
  },

  /** A serious alarm. It has a halo, so that it differs from a warning in more than its colour. @param {string} name of an icon; empty: small @returns {Drawing} */
  alarm: (name) => ({
    width: name ? 72 : 22,
    draw(context) {
      context.lineWidth = 1;
      context.setLineDash([4, 3]);
      disc(context, name ? 36 : 11, `${palette().red}38`, palette().alarm);
      context.setLineDash([]);
      context.lineWidth = 2;
      disc(context, name ? 15 : 6, palette().red, palette().land);
      if (name) icon(context, name, 17, palette().white);
    },
  }),

  /** The small mark of a warning. @returns {Drawing} */
  warning: () => ({
    width: 16,
    draw(context) {
      context.beginPath();
      for (const [x, y] of [[0, -8], [8, 6], [-8, 6]]) context.lineTo(x, y);
      context.closePath();
      finish(context, palette().yellow, palette().black);
    },
  }),

  /** @param {number} radius @returns {Drawing} */
  ring: (radius) => ({
    width: 2 * radius,
    draw(context) {
      context.lineWidth = 2;
      disc(context, radius, "transparent", palette().accent);
    },
  }),

  /** A bus stop. Its name stands clear of a bus that stops there. @param {string} text @returns {Drawing} */
  station: (text) => ({
    width: Math.max(16, widthOf(text) + 6),
    height: text ? 64 : 16,
    draw(context) {
      context.lineWidth = 3;
      disc(context, 6, palette().panel, palette().accent);
      context.translate(0, -22);
      Object.assign(context, { lineWidth: 4, lineJoin: "round", strokeStyle: palette().land });
      context.strokeText(text, 0, 0.5);
      write(context, text, palette().ink);
    },
  }),

  /** The name of a district. @param {string} text @returns {Drawing} */
  label: (text) => ({
    width: widthOf(text.toUpperCase()) + 2 * text.length + 4,
    height: 24,
    draw(context) {
      Object.assign(context, { letterSpacing: "1.5px", lineWidth: 4, lineJoin: "round", strokeStyle: palette().blocks });
      context.strokeText(text.toUpperCase(), 0, 0.5);
      write(context, text.toUpperCase(), mix(palette().quiet, palette().ink, 0.25));
    },
  }),

  /** A line in the legend. @param {Colour} colour @returns {Drawing} */
  line: (colour) => ({ width: 18, height: 4, draw: (context) => box(context, 18, 4, 2, palette()[colour]) }),
};

/** The name of a drawing, and its arguments. @typedef {{[Name in keyof typeof DRAWINGS]: [Name, ...Parameters<(typeof DRAWINGS)[Name]>]}[keyof typeof DRAWINGS]} MapSymbol */

/** @type {Map<string, HTMLCanvasElement>} */
const sprites = new Map();
let drawnWith = { colours: /** @type {object} */ ({}), hasFont: false };

/** @param {MapSymbol} symbol @param {number} ratio of the screen's pixels to those of CSS */
export function spriteOf(symbol, ratio) {
  if (drawnWith.colours !== palette() || drawnWith.hasFont !== hasFont.value || sprites.size > SPRITES_MAX) {
    drawnWith = { colours: palette(), hasFont: hasFont.value };
    sprites.clear();
  }
  const key = `${symbol} ${ratio}`;
  const sprite = sprites.get(key) ?? drawSprite(symbol, ratio);
  sprites.set(key, sprite);
  return sprite;
}

/** @param {MapSymbol} symbol @param {number} ratio */
function drawSprite([name, ...details], ratio) {
  const { width, height = width, draw } = /** @type {(...details: unknown[]) => Drawing} */ (DRAWINGS[name])(...details);
  const canvas = document.createElement("canvas");
  // With room for an outline. Even sides keep the middle between two pixels.
  [canvas.width, canvas.height] = [width, height].map((side) => 2 * Math.ceil((side / 2 + 1) * ratio));
  const context = /** @type {Context} */ (canvas.getContext("2d"));
  context.setTransform(ratio, 0, 0, ratio, canvas.width / 2, canvas.height / 2);
  Object.assign(context, { font: FONT, textAlign: "center", textBaseline: "middle", lineWidth: 1.5 });
  draw(context);
  return canvas;
}
