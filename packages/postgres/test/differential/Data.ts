/** Draws documents, definitions and queries from small pools, so that they often collide and match. */
import type { Query } from "@distri/store/query/Query"
import type { Fields, Value } from "@distri/store/value/Value"
import type { Random } from "../../../simulation/src/random/Random.ts"

/** What the documents of a round are like. */
export interface Shape {
  readonly ids: number
  /** Without arrays, indexes give the order of a sort, and their sizes give counts. */
  readonly hasArrays: boolean
  /** The most bytes that a document has on top of its fields. */
  readonly padding: number
}

const long = "x".repeat(1995)
const words = ["", "a", "ab", "b", "Crème", "crema", "É"]
/** What `jsonb`, a collation, UTF-8 or the size of a B-tree's key would treat differently. */
const awkwardTexts = [
  ...'\u0000,a\u0000b,\\u0000,\\\u0000,\ufffd,\uffff,\uffff\uffff,\ud7ff,\ue000,😀,😀a,"$,$date'.split(
    ","
  ),
  ...["", "x", "xxxxa", "xxxxxxxa", "xxxxxxxb", "😀😀"].map((end) => long + end)
]
const awkward: ReadonlyArray<Value> = [
  ...awkwardTexts,
  ...[Number.MAX_VALUE, 5e-324, 0.1, 2 ** 53, 1e21].flatMap((number) => [number, -number]),
  ...[-8.64e15, -1, 8.64e15].map((ms) => new Date(ms)),
  ...[[], [0], [0, 0], [255], [255, 255]].map((bytes) => new Uint8Array(bytes)),
  { "\u0000": 1, "\ufffd": 2, bb: 3, c: 4, 10: 5, 9: 6 }
]
const common: ReadonlyArray<Value> = [
  ...Array.from({ length: 12 }, (_, at) => at % 4),
  ...words.slice(0, 4),
  null,
  true,
  false,
  new Date(1),
  new Date(2)
]
const awkwardIds = ["\u0000", "a\u0000", "\uffff", "😀", "\ue000", "😀".repeat(32), "a 1", '"$']
const paths = ["a", "a", "a", "b", "b", "c", "c", "a.b", "_id", "until"]

export class Data {
  readonly random: Random
  readonly shape: Shape
  /** The log time. */
  timeMs = 0

  constructor(random: Random, shape: Shape) {
    this.random = random
    this.shape = shape
  }

  /** Calls one of the functions, with a chance by its weight. */
  choose<A>(...choices: ReadonlyArray<readonly [weight: number, make: () => A]>): A {
    let left = this.random.below(choices.reduce((sum, [weight]) => sum + weight, 0))
    return choices.find(([weight]) => (left -= weight) < 0)![1]()
  }

  /** From 1 to `max` items. */
  some<A>(max: number, make: () => A): Array<A> {
    return Array.from({ length: 1 + this.random.below(max) }, make)
  }

  /** To be spread into an object. */
  maybe<A>(chance: number, make: () => A): A | undefined {
    return this.random.chance(chance) ? make() : undefined
  }

  collection(): string {
    return this.random.chance(0.85) ? "things" : this.random.pick(["others", "others", "rare"])
  }

  id(n = this.random.below(this.shape.ids)): string {
    return this.random.chance(0.04) ? this.random.pick(awkwardIds) : `${n % 3 ? "b" : "a"}${n}`
  }

  scalar(): Value {
    return this.random.pick(this.random.chance(0.1) ? awkward : common)
  }

  value(depth = 0): Value {
    return this.choose<Value>(
      [12, () => this.scalar()],
      [this.shape.hasArrays ? 2 : 0, () => this.random.sample([0, 1, 2, 3], 2)],
      [depth < 2 ? 2 : 0, () => ({ b: this.value(depth + 1) })],
      [
        this.shape.hasArrays && depth < 2 ? 4 : 0,
        () => this.some(4, () => this.value(depth + 1)).slice(1)
      ]
    )
  }

  date(): Date {
    return new Date(this.timeMs + this.random.pick([50, 500, 5000]) * (this.random.next() - 0.05))
  }

  fields(): Fields {
    const { random, shape } = this
    const unique = () => random.below(3 * shape.ids)
    return {
      ...this.maybe(0.9, () => ({ a: this.value() })),
      ...this.maybe(0.9, () => ({ b: random.chance(0.1) ? this.value() : this.scalar() })),
      ...this.maybe(0.9, () => ({ c: this.scalar() })),
      u: shape.hasArrays && random.chance(0.2) ? [unique(), unique()] : unique(),
      ...this.maybe(0.5, () => ({ t: this.some(2, () => random.pick(words)).join(" ") })),
      ...this.maybe(0.3, () => ({ until: random.chance(0.9) ? this.date() : this.scalar() })),
      ...this.maybe(0.2, () => ({ at: this.date() })),
      ...this.maybe(shape.padding && 0.6, () => ({ pad: "p".repeat(random.below(shape.padding)) }))
    }
  }

  index() {
    const { random } = this
    const keys = this.choose(
      [12, () => [...new Set(this.some(3, () => random.pick(paths)))]],
      [8, () => [random.pick(["a", "a", "b", "c"])]],
      [3, () => random.pick([["u"], ["u"], ["u", "a"], ["c", "u"]])],
      [2, () => [random.pick(["t.$folded", "t.$suffixes", "c.$folded", "_id.$suffixes"])]]
    )
    const unique = random.chance(keys.includes("u") ? 0.9 : 0.02)
    return { name: keys.join("_").replace(/^_|[.$]/g, ""), keys, ...(unique && { unique }) }
  }

  definition(collection: string) {
    const indexes = new Map(this.some(6, () => this.index()).map((each) => [each.name, each]))
    return {
      collection,
      indexes: [...indexes.values()],
      ...this.maybe(0.7, () => ({ expires: this.random.pick(["until", "until", "at"]) })),
      ...this.maybe(0.08, () => ({ documentsMax: Math.floor(0.6 * this.shape.ids) })),
      ...this.maybe(0.04, () => ({ bytesMax: (400 + this.shape.padding) * this.shape.ids }))
    }
  }

  test(path: string): Value {
    const { random } = this
    const operand = () => {
      if (path === "_id") return this.id()
      if (path === "u") return random.below(3 * this.shape.ids)
      return path === "until" ? this.date() : this.scalar()
    }
    const bound = () => {
      const value = operand()
      const isPlain = value === null || value.constructor === Object
      return { [random.pick(["$gt", "$gte", "$lt", "$lte"])]: isPlain ? 1 : value }
    }
    const numbers = () => Array.from({ length: random.below(300) }, (_, at) => at + 4)
    return this.choose<Value>(
      [8, () => ({ $eq: path === "a" ? this.value() : operand() })],
      [8, () => ({ $in: this.some(5, operand) })],
      [1, () => ({ $in: [...this.some(40, operand), ...numbers()] })],
      [8, bound],
      [4, () => ({ ...bound(), ...bound() })],
      [
        3,
        () => ({ $prefix: random.pick(random.chance(0.5) ? awkwardTexts : ["a", "b", "b1", ""]) })
      ],
      [1, () => ({ $ne: operand() })],
      [1, () => ({ $exists: random.chance(0.5) })],
      [1, () => random.pick<Value>([{ $in: [] }, { $size: 1 }, { $all: [1, 2] }, { $nope: 1 }])],
      [1, () => ({ $elemMatch: bound() })]
    )
  }

  /** Mostly on the first of `keys`, the paths of an index. */
  filter(keys: ReadonlyArray<string> = []): Fields {
    const { random } = this
    const clause = (path = random.pick([...paths, "u"])) => {
      const [field, kind] = path.split(".$") as [string, string?]
      if (kind === undefined) return { [path]: this.test(path) }
      const text = random.pick(["cre", "a", "e", "B1", "1"])
      return { [field]: kind === "folded" ? { $startsWith: text } : { $contains: text } }
    }
    const leading = keys.slice(0, 1 + random.below(keys.length))
    return this.choose<Fields>(
      [4, () => ({})],
      [4, clause],
      [10, () => Object.assign({}, ...leading.map(clause), this.maybe(0.2, clause))],
      [
        8,
        () => ({
          [keys[0]?.split(".$")[0] ?? "a"]: random.pick<Value>([
            1,
            { $gte: 0 },
            { $in: [0, 1, 2] },
            { $in: [0, 1, 2, 3] }
          ])
        })
      ],
      [3, () => ({ $and: this.some(3, () => clause()) })],
      [1, () => ({ $or: this.some(3, () => clause()) })]
    )
  }

  /** Mostly in the order of an index with `keys`. */
  order(keys: ReadonlyArray<string> = []): NonNullable<Query["sort"]> {
    const { random } = this
    const sign = () => random.pick([1, -1] as const)
    const direction = sign()
    const plain = keys.filter((path) => !path.includes("$"))
    return this.choose<NonNullable<Query["sort"]>>(
      [2, () => []],
      [1, () => [["_id", -1]]],
      [6, () => plain.slice(random.pick([0, 0, 1, 2])).map((path) => [path, direction])],
      [2, () => [...new Set(this.some(2, () => random.pick(paths)))].map((path) => [path, sign()])]
    )
  }
}
