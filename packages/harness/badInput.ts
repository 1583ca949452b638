/** Generates input for decoders: JSON that is deep, wide or long, and valid input with a few changes. */
import type { Random } from "../simulation/src/random/Random.ts"

export const utf8 = (text: string) => new TextEncoder().encode(text)

/** From 1 to `max`, each order of magnitude equally often. */
export const sizeUpTo = (random: Random, max: number) => Math.ceil(max ** random.next())

const edgeBytes = [0, 1, 2, 10, 11, 34, 92, 127, 128, 252, 253, 254, 255]

/** Changes, cuts, repeats or inserts a few runs of bytes. Adds about `growthMax` bytes at most. */
export const mutate = (random: Random, valid: Uint8Array, growthMax = 256): Uint8Array => {
  let bytes = Buffer.from(valid)
  for (let changes = random.integer(1, 3); changes > 0; changes--) {
    const at = random.integer(0, bytes.length)
    const byte = random.chance(0.5) ? random.pick(edgeBytes) : random.below(256)
    const part = bytes.subarray(at, at + random.integer(1, 12))
    const length = sizeUpTo(random, growthMax / 3)
    const [inserted, removed] = random.pick<readonly [Uint8Array, number]>([
      [Uint8Array.of(byte), 1],
      [Uint8Array.of(byte), 1],
      [Buffer.alloc(Math.min(length, bytes.length - at), byte), length],
      [Buffer.alloc(length, byte), 0],
      [Buffer.alloc(part.length && length, part.length ? part : 0), 0],
      [new Uint8Array(), random.pick([1, part.length, Infinity])]
    ])
    bytes = Buffer.concat([bytes.subarray(0, at), inserted, bytes.subarray(at + removed)])
  }
  return new Uint8Array(bytes)
}

// prettier-ignore
const atoms = [
  "0", "-0", "1", "1.5", "1e999", "9007199254740993", "true", "null", "{}", "[]", '""', '"a"', '"7"',
  '"1e99999999999"', '"1e-9999"', '"2030-01-01T00:00:00Z"', '"\\ud800"', '"\\\\"', '"\\u0000"', '"NaN"',
  '{"n":1}', '{"replies":[]}', '{"__proto__":1}', '{"$date":1}', '{"$bytes":""}', '{"$gt":1}', '{"toJSON":1}'
]
const wrappers = [
  ["[", "]"],
  ['{"a":', "}"],
  ['{"replies":[', "]}"],
  ['{"$and":[', "]}"],
  ['{"$not":', "}"]
] as const

/** JSON of about `lengthMax` characters at most. */
export const json = (random: Random, lengthMax: number): string => {
  const atom = random.pick(atoms)
  const length = random.chance(0.3) ? lengthMax : sizeUpTo(random, lengthMax)
  const repeat = (item: string) => Array<string>(Math.ceil(length / (item.length + 1))).fill(item)
  const nest = (depth: number, [open, close]: (typeof wrappers)[number]) =>
    open.repeat(depth) + random.pick([atom, ""]) + close.repeat(depth)
  return random.pick([
    () => atom,
    () => nest(Math.ceil(length / 14), random.pick(wrappers)),
    // Around the limits of documents and of calls.
    () =>
      nest(random.pick([50, 100, 128, 250, 500]) + random.integer(-3, 1), random.pick(wrappers)),
    () => `[${repeat(atom)}]`,
    () => `[${repeat(json(random, Math.ceil(length / 50)))}]`,
    () => `{${repeat(`12345":${atom}`).map((_, index) => `"k${index}":${atom}`)}}`,
    () => `${random.pick(["", "-", "0.", "1e"])}${"9".repeat(length)}`,
    () => `"${random.pick(["", "-", "0.", "1e", "0x"])}${"9".repeat(length)}"`,
    () => `[${repeat(`"${"9".repeat(5000)}"`)}]`,
    () => `"${random.pick(["a", "é", " ", "\\n", "\n"]).repeat(Math.ceil(length / 2))}"`
  ])()
}
