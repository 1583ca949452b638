/** The collections of the import model, one for each sort of upgrade, and the model's own account of each upgrade. */
import { Collection } from "@distri/core"
import { Effect, Schema } from "effect"
import type { Random } from "../../../simulation/src/random/Random.ts"

export type Doc = Record<string, any>

/** How the model generates a field, and what an empty cell makes of it. */
export interface Field {
  readonly generate: (random: Random) => unknown
  readonly isOptional?: boolean
  /** Its value after an empty cell. Without it, a required field must not be empty. */
  readonly empty?: unknown
}

const { Array: List, Int, NullOr, optionalKey, String: Text, Struct } = Schema

const word = (random: Random) => random.pick(["lamp", "vase", "desk", "rug", "bowl", "fan", "cup"])
const count = (random: Random) => random.integer(1, 900)
const listOf = (item: Field["generate"]) => (random: Random) =>
  Array.from({ length: random.below(3) }, () => item(random))
const line = (random: Random) => ({
  item: word(random),
  amount: count(random),
  ...(random.chance(0.4) && { note: word(random) })
})

/** The fields of every version, by path. */
export const common: Record<string, Field> = {
  name: { generate: word, empty: "" },
  weight: { generate: count },
  note: { generate: word, isOptional: true },
  seen: { generate: (random) => new Date(count(random) * 86_400_000), isOptional: true },
  rank: { generate: (random) => (random.chance(0.3) ? null : count(random)), empty: null },
  stock: { generate: count, isOptional: true },
  "size.width": { generate: count, isOptional: true },
  "size.depth": { generate: count, isOptional: true },
  "home.city": { generate: word, empty: "" },
  "home.floor": { generate: count, empty: null },
  scores: { generate: listOf((random) => (random.chance(0.3) ? null : count(random))), empty: [] },
  lines: { generate: listOf(line), empty: [] }
}

const fields = {
  _id: Text,
  name: Text,
  weight: Int,
  note: optionalKey(Text),
  seen: optionalKey(Schema.Date),
  rank: NullOr(Int),
  stock: Int.pipe(Schema.withDecodingDefaultKey(Effect.succeed(0))),
  size: optionalKey(Struct({ width: optionalKey(Int), depth: optionalKey(Int) })),
  home: Struct({ city: Text, floor: NullOr(Int) }),
  scores: List(NullOr(Int)),
  lines: List(Struct({ item: Text, amount: Int, note: optionalKey(Text) }))
}

export interface Release {
  readonly collection: Collection.Any
  /** The fields of the earlier and of the current version, besides the `common` ones. */
  readonly earlier: Record<string, Field>
  readonly current: Record<string, Field>
  /** The fields of `common` whose meaning changes. */
  readonly converted: ReadonlyArray<string>
  readonly isEarlier: (stored: Doc) => boolean
  readonly upgrade: (earlier: Doc) => Doc
  /** Whether a whole old document could also be a new one that relies on a default. */
  readonly isAmbiguous: boolean
  /** Whether the upgrade declares only some fields, or none. */
  readonly lacksSchema?: true
}

const make = (name: string, added: Schema.Struct.Fields, ...upgrades: ReadonlyArray<unknown>) =>
  Collection.make(name, { document: Struct({ ...fields, ...added }), upgrades } as never) as never

const from = (added: Schema.Struct.Fields, convert: (old: any) => any) =>
  Collection.upgrade(Struct({ ...fields, ...added }) as never, convert as never)

const version = { version: Schema.tag(2) }
const tagged = { earlier: {}, current: {}, isEarlier: (it: Doc) => !it.version, isAmbiguous: true }
const untagged = { converted: [], isAmbiguous: false }
const toGrams = (old: Doc) => ({ ...old, weight: old.weight * 1000, version: 2 })
const toDozens = (old: Doc) => ({
  ...old,
  lines: old.lines.map((each: Doc) => ({ ...each, amount: each.amount * 12 })),
  version: 2
})
const toAlias = ({ nick, ...old }: Doc) => ({ ...old, ...(nick && { alias: nick }), version: 2 })
const toCents = ({ euros, ...old }: Doc) => ({ ...old, cents: euros * 100 })
const toParts = ({ owner, ...old }: Doc) => {
  const [first, last = ""] = owner.split(" ")
  return { ...old, first, last }
}
const toNumber = (old: Doc) => ({ ...old, code: Number(old.code.slice(1)) || 0 })
const toPlan = (old: Doc) => ({ ...old, plan: "lifetime" })
const units = { ...tagged, converted: ["weight"], upgrade: toGrams }
const prices = { earlier: { euros: { generate: count } }, current: { cents: { generate: count } } }

export const releases: ReadonlyArray<Release> = [
  {
    ...untagged,
    collection: make("unchanged", {}),
    earlier: {},
    current: {},
    isEarlier: () => false,
    upgrade: (old) => old
  },
  { ...units, collection: make("units", version, from({}, toGrams)) },
  {
    ...units,
    collection: make(
      "partialSchema",
      version,
      Collection.upgrade(Struct({ _id: Text, weight: Int }), toGrams as never)
    ),
    lacksSchema: true
  },
  {
    ...units,
    collection: make("plainFunction", version, (old: Doc) => Effect.succeed(toGrams(old))),
    lacksSchema: true
  },
  {
    ...tagged,
    collection: make("unitsInList", version, from({}, toDozens)),
    converted: ["lines"],
    upgrade: toDozens
  },
  {
    ...tagged,
    collection: make(
      "optionalRename",
      { ...version, alias: optionalKey(Text) },
      from({ nick: optionalKey(Text) }, toAlias)
    ),
    earlier: { nick: { generate: word, isOptional: true } },
    current: { alias: { generate: word, isOptional: true } },
    converted: [],
    upgrade: toAlias
  },
  {
    ...untagged,
    ...prices,
    collection: make("rename", { cents: Int }, from({ euros: Int }, toCents)),
    isEarlier: (it) => "euros" in it,
    upgrade: toCents
  },
  {
    ...untagged,
    collection: make("split", { first: Text, last: Text }, from({ owner: Text }, toParts)),
    earlier: { owner: { generate: (random) => `${word(random)} ${word(random)}` } },
    current: { first: { generate: word, empty: "" }, last: { generate: word, empty: "" } },
    isEarlier: (it) => "owner" in it,
    upgrade: toParts
  },
  {
    ...untagged,
    collection: make("retype", { code: Int }, from({ code: Text }, toNumber)),
    earlier: { code: { generate: (random) => `c${count(random)}` } },
    current: { code: { generate: count } },
    isEarlier: (it) => typeof it.code === "string",
    upgrade: toNumber
  },
  {
    ...tagged,
    collection: make(
      "backfill",
      { plan: Text.pipe(Schema.withConstructorDefault(Effect.succeed("free"))) },
      from({}, toPlan)
    ),
    current: { plan: { generate: (random) => random.pick(["lifetime", "pro"]), empty: "free" } },
    converted: [],
    isEarlier: (it) => !("plan" in it),
    upgrade: toPlan
  },
  {
    ...units,
    ...prices,
    collection: make(
      "twoUpgrades",
      { ...version, cents: Int },
      from({ euros: Int }, toGrams),
      from({ ...version, euros: Int }, toCents)
    ),
    upgrade: (old) => toCents(toGrams(old))
  }
]
