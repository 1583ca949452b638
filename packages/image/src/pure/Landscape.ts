/**
 * Paints a soft landscape: sky, sun, hills that fade into haze, and the grain of a camera.
 *
 * This is the default picture in which data is hidden. Generating it avoids shipping and licensing a
 * photograph. The same seed gives the same picture. A large picture takes tens of milliseconds, so
 * `landscape` is a generator: its caller can let the event loop run between rows.
 */
import type { Size } from "./CoverSize.ts"

/** @category models */
export interface LandscapeOptions extends Size {
  readonly seed: number
  /** The noise amplitude, on the 0 to 255 scale of a colour channel. */
  readonly grain: number
}

type Colour = readonly [red: number, green: number, blue: number]

const skyTop: Colour = [74, 122, 178]
const skyHorizon: Colour = [246, 214, 178]
const sun: Colour = [255, 244, 214]
const haze: Colour = [204, 196, 196]
const nearestHill: Colour = [38, 62, 46]
const hillCount = 5

/** Hashes two integers to a number from 0 to 1. */
const noise = (x: number, y: number): number => {
  let mixed = Math.imul(x, 0x27d4eb2d) ^ Math.imul(y, 0x165667b1)
  mixed = Math.imul(mixed ^ (mixed >>> 15), 0x85ebca6b)
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35)
  return ((mixed ^ (mixed >>> 16)) >>> 0) / 0x1_0000_0000
}

const lerp = (from: number, to: number, t: number) => from + (to - from) * t

const smoothstep = (t: number) => t * t * (3 - 2 * t)

/** Four octaves of smoothed value noise, between 0 and 1. */
const fractalNoise = (x: number, seed: number): number => {
  let value = 0
  for (let octave = 0; octave < 4; octave++) {
    const scaled = x * 2 ** octave
    const cell = Math.floor(scaled)
    const t = smoothstep(scaled - cell)
    const [left, right] = [noise(cell, seed + octave), noise(cell + 1, seed + octave)]
    value += lerp(left, right, t) * 0.5 ** (octave + 1)
  }
  return value
}

/** Returns the RGB bytes, row after row. Yields after each row. @category functions */
export function* landscape(options: LandscapeOptions): Generator<void, Uint8Array> {
  const { grain, height, seed, width } = options
  const samples = new Uint8Array(width * height * 3)
  // The `relativeY` of each hill's top at each `x`, from the farthest hill to the nearest.
  const ridges = Array.from({ length: hillCount }, (_, hill) =>
    Float64Array.from(
      { length: width },
      (_, x) => 0.48 + hill * 0.1 - 0.2 * fractalNoise((x / width) * (2 + hill), seed + hill * 31)
    )
  )
  const sunX = 0.25 + 0.5 * noise(seed, 7)
  for (let y = 0; y < height; y++) {
    const relativeY = y / height
    for (let x = 0; x < width; x++) {
      const glow = Math.exp(-40 * ((x / width - sunX) ** 2 + (relativeY - 0.3) ** 2))
      // The nearest hill that covers this pixel, or -1.
      let hill = hillCount - 1
      while (hill >= 0 && relativeY < ridges[hill]![x]!) hill--
      const isSky = hill < 0
      const distance = 1 - (hill + 1) / hillCount
      const texture = isSky
        ? 0
        : (noise(x >> 1, (y >> 1) + seed) - 0.5) * 3 * grain * (hill / hillCount)
      for (let channel = 0; channel < 3; channel++) {
        const sky = lerp(
          skyTop[channel]!,
          skyHorizon[channel]!,
          smoothstep(Math.min(1, relativeY * 2))
        )
        const base = isSky
          ? lerp(sky, sun[channel]!, glow)
          : lerp(nearestHill[channel]!, haze[channel]!, distance) + texture
        const grainOffset = (noise(x * 3 + channel, y + seed * 131) - 0.5) * 2 * grain
        samples[(y * width + x) * 3 + channel] = Math.max(0, Math.min(255, base + grainOffset))
      }
    }
    yield
  }
  return samples
}
