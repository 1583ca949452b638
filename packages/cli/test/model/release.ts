/** Turns the shapes of the model into collections, and translates between the field names of the two. */
import { Collection } from "@distri/core"
import { DateTime, Effect, Record, Schema, Struct } from "effect"
import { type Doc, type Fields, now } from "./documents.ts"
import {
  defaults,
  inShape,
  nested,
  plan,
  references,
  type Shape,
  type Side,
  targetOf
} from "./model.ts"

const { Array: List, Natural, NullOr, optionalKey, String: Text } = Schema

const orElse = (schema: Schema.Top, value: unknown) =>
  schema.pipe(Schema.withDecodingDefaultKey(Effect.succeed(value)))

const fields = {
  _id: Text,
  org: Text,
  code: Text,
  price: Natural,
  weight: Schema.FiniteFromString,
  credits: orElse(Natural, defaults.credits),
  tags: orElse(List(Text), defaults.tags),
  stats: orElse(
    Schema.Struct({ rank: Schema.Int, level: orElse(Schema.Int, nested.stats.level) }),
    defaults.stats
  ),
  web: optionalKey(
    Schema.Struct({
      path: orElse(Text, nested.web.path),
      hits: orElse(Schema.Int, nested.web.hits)
    })
  ),
  members: orElse(List(Schema.Struct({ id: Text, role: orElse(Text, nested.members.role) })), []),
  made: Schema.Date.pipe(Schema.withDecodingDefaultKey(DateTime.nowAsDate)),
  plan: optionalKey(Text).pipe(Schema.withConstructorDefault(Effect.succeed(plan))),
  note: optionalKey(Text),
  memo: optionalKey(Text),
  seen: optionalKey(Schema.Date),
  until: optionalKey(Schema.Date),
  up: NullOr(Text),
  across: NullOr(Text),
  soft: optionalKey(Text),
  list: List(Text),
  hard: NullOr(Text)
}

const nameIn = ({ renamed }: Shape, field: string) =>
  renamed.includes(field) ? `${field}2` : field

/** Renames the fields in a document, filter, sort or update. No value is the name of a field. */
export const translate = (shape: Shape, value: any): any => {
  if (typeof value === "string") return nameIn(shape, value)
  if (Array.isArray(value)) return value.map((each) => translate(shape, each))
  return value?.constructor === Object
    ? Object.fromEntries(translate(shape, Object.entries(value)))
    : value
}

export const tagOf = ({ version }: Shape) => (version > 1 ? { version } : {})

export const toStored = (shape: Shape, document: Doc): Doc => ({
  ...translate(shape, document),
  ...tagOf(shape)
})

/** A leftover of an earlier form stays visible. */
export const fromStored = (shape: Shape, { version = 1, ...stored }: Fields) =>
  ({
    ...Record.mapKeys(stored, (key) =>
      shape.renamed.includes(key) ? `old ${key}` : key.replace(/2$/, "")
    ),
    ...(stored["seen"] instanceof Date && { seen: now }),
    ...(stored["made"] instanceof Date && { made: now }),
    ...(version !== shape.version && { version })
  }) as Doc

const schemaOf = (shape: Shape, only: ReadonlyArray<string> = Object.keys(fields)): any =>
  Schema.Struct({
    ...Record.mapKeys(inShape(shape, Struct.pick(fields as Fields, only)), (key) =>
      nameIn(shape, key)
    ),
    ...(shape.version > 1 && { version: Schema.tag(shape.version) })
  })

/** An upgrade must not read the clock. */
const constant = Object.keys(fields).filter((field) => field !== "made")

const upgradeOf = (from: Shape, to: Shape) => {
  const renamed = to.renamed.filter((field) => !from.renamed.includes(field))
  const retired = [...renamed, ...to.lacks.filter((field) => !from.lacks.includes(field))]
  const weight = nameIn(from, "weight")
  const schema = schemaOf(
    from,
    to.upgrade === "partial" ? ["_id", "price", ...to.renamed, ...retired] : constant
  )

  return Collection.upgrade(schema, (old: any) => ({
    ...(to.upgrade === "spread"
      ? old
      : Struct.omit(old, [...retired, ...translate(from, retired)])),
    ...Record.mapKeys(Struct.pick(old, renamed), (field) => nameIn(to, field)),
    [nameIn(to, "price")]: old[nameIn(from, "price")] * to.factor,
    // An upgrade gets the decoded form. It may encode a value itself, or pass it on.
    ...(weight in old && to.upgrade !== "spread" && { [nameIn(to, "weight")]: `${old[weight]}` }),
    ...tagOf(to)
  }))
}

/** `shapes`: those of all releases so far. */
export const collectionOf = (
  side: Side,
  shapes: ReadonlyArray<Shape>,
  hasTriggers = false
): any => {
  const shape = shapes.at(-1)!
  // One collection renames its indexes with their fields, and the other does not.
  const indexOn = (keys: ReadonlyArray<string>) => ({
    name: (side === "l" ? keys : translate(shape, keys)).join("-") + "-index",
    keys: translate(shape, keys)
  })
  return Collection.make(side, {
    document: schemaOf(shape),
    indexes: [
      indexOn(["org", "price"]),
      ...(shape.unique.length > 0 ? [{ ...indexOn(shape.unique), unique: true }] : [])
    ],
    ...(hasTriggers ? { triggers: ["sum"] } : { expires: nameIn(shape, "until") }),
    references: translate(
      shape,
      Record.map(references, ({ onDelete }, field) => ({ to: targetOf(side, field), onDelete }))
    ),
    upgrades: shapes.flatMap((to, at) => (to.upgrade ? [upgradeOf(shapes[at - 1]!, to)] : []))
  } as never)
}
