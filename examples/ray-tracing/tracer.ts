/** A small path tracer. Each pixel seeds its own random numbers, so every node gives it the same colour. */
import {
  add,
  camera,
  dot,
  floor,
  multiply,
  scale,
  sky,
  type Sphere,
  spheres,
  sun,
  unit,
  type Vector,
  vector
} from "./scene.ts"
import type { Picture } from "./services.ts"

type Random = () => number

const black = vector(0, 0, 0)
const bouncesMax = 8
const glassIndex = 1.5
/** Keeps a ray from hitting the surface that it leaves. */
const distanceMin = 1e-4

/** Returns the RGB bytes of one row. */
export const traceRow = ({ height, samples, width }: Picture, row: number): Uint8Array => {
  const pixels = new Uint8Array(width * 3)
  const toByte = (sum: number) => 255 * Math.sqrt(Math.min(sum / samples, 1))
  for (let column = 0; column < width; column++) {
    const random = makeRandom(row * width + column)
    let sum = black
    for (let sample = 0; sample < samples; sample++) {
      const right = (column + random() - width / 2) / width
      const up = (height / 2 - row - random()) / width
      sum = add(sum, trace(camera, unit(vector(right, up - 0.18, 1.05 + 0.17 * up)), random, 0))
    }
    pixels.set([sum.x, sum.y, sum.z].map(toByte), column * 3)
  }
  return pixels
}

/** The light that reaches `origin` from `direction`. */
const trace = (origin: Vector, direction: Vector, random: Random, bounces: number): Vector => {
  const sphere = firstHit(origin, direction)
  if (sphere === undefined) return sky(direction)
  if (bounces === bouncesMax) return black
  const { centre, colour, material } = sphere
  const point = add(origin, direction, distanceTo(sphere, origin, direction))
  const normal = unit(add(point, centre, -1))
  const follow = (next: Vector) => trace(point, unit(next), random, bounces + 1)

  if (material !== "matte") {
    const cosine = dot(direction, normal)
    const mirrored = add(direction, normal, -2 * cosine)
    if (material === "metal")
      return multiply(colour, follow(add(mirrored, randomDirection(random), 0.02)))
    // Schlick's approximation: glass and paint reflect more at a flat angle.
    if (random() < 0.04 + 0.96 * (1 - Math.abs(cosine)) ** 5) return follow(mirrored)
    if (material === "glass")
      return multiply(colour, follow(refract(direction, normal) ?? mirrored))
  }
  // Aiming at a random point of the sun makes the shadows soft.
  const toSun = unit(add(sun.direction, randomDirection(random), sun.radius))
  const sunlight = firstHit(point, toSun) ? 0 : Math.max(dot(normal, toSun), 0)
  const light = add(follow(add(normal, randomDirection(random))), sun.colour, sunlight)
  const isDarkSquare = sphere === floor && (Math.floor(point.x) + Math.floor(point.z)) % 2 !== 0
  return scale(multiply(colour, light), isDarkSquare ? 0.35 : 1)
}

const firstHit = (origin: Vector, direction: Vector) => {
  let first: Sphere | undefined
  let nearest = Infinity
  for (const sphere of spheres) {
    const distance = distanceTo(sphere, origin, direction)
    if (distance >= nearest) continue
    first = sphere
    nearest = distance
  }
  return first
}

const distanceTo = ({ centre, radius }: Sphere, origin: Vector, direction: Vector) => {
  const toCentre = add(centre, origin, -1)
  const middle = dot(toCentre, direction)
  const square = middle * middle - dot(toCentre, toCentre) + radius * radius
  if (square < 0) return Infinity
  const half = Math.sqrt(square)
  if (middle - half > distanceMin) return middle - half
  return middle + half > distanceMin ? middle + half : Infinity
}

/** Snell's law. Undefined if the ray cannot leave the glass. */
const refract = (direction: Vector, normal: Vector) => {
  const cosine = dot(direction, normal)
  const ratio = cosine < 0 ? 1 / glassIndex : glassIndex
  const square = 1 - ratio * ratio * (1 - cosine * cosine)
  if (square < 0) return undefined
  return add(
    scale(direction, ratio),
    normal,
    Math.sign(cosine) * Math.sqrt(square) - ratio * cosine
  )
}

const randomDirection = (random: Random): Vector => {
  const point = vector(2 * random() - 1, 2 * random() - 1, 2 * random() - 1)
  return dot(point, point) <= 1 ? unit(point) : randomDirection(random)
}

/** SplitMix32. */
const makeRandom =
  (seed: number): Random =>
  () => {
    seed = (seed + 0x9e3779b9) | 0
    let bits = Math.imul(seed ^ (seed >>> 16), 0x21f0aaad)
    bits = Math.imul(bits ^ (bits >>> 15), 0x735a2d97)
    return ((bits ^ (bits >>> 15)) >>> 0) / 2 ** 32
  }
