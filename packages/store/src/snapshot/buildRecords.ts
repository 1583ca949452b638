/** Writes and reads the record of a build (`state/Builds.ts`). Only a snapshot of language 3 has one. */
import * as Schema from "effect/Schema"
import { OperationRefusal } from "../command/Refusal.ts"
import * as Validate from "../command/validate.ts"
import * as Builds from "../state/Builds.ts"
import type { Build, Definition, State } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import { LogIndex } from "../value/LogIndex.ts"
import { sortFields } from "../value/Normal.ts"
import type { Fields, Value } from "../value/Value.ts"
import * as Work from "../Work.ts"

/** A collection's options in a record. @category schemas */
export const OptionsField = Schema.Struct({
  expires: Schema.optionalKey(Schema.String),
  documentsMax: Schema.optionalKey(Schema.Natural),
  bytesMax: Schema.optionalKey(Schema.Natural)
})

/** A collection's user-defined indexes in a record. `multi` marks a multikey index. @category schemas */
export const IndexesField = Schema.Array(
  Schema.Struct({
    name: Schema.String,
    keys: Schema.Array(Schema.String),
    unique: Schema.Boolean,
    multi: Schema.Boolean
  })
)

/** The collection's name, the build's id, its target, and either its range of ids or why it failed. */
const BuildRecord = Schema.Tuple([
  Schema.Literal("b"),
  Schema.String,
  LogIndex,
  OptionsField,
  IndexesField,
  Schema.Union([
    Schema.Struct({ cursor: Schema.String, last: Schema.String }),
    Schema.Struct({ reason: Schema.toEncoded(OperationRefusal) })
  ])
])

/** @category encoding */
export const toRecord = (build: Build): ReadonlyArray<Value> => {
  const { collection, id, target } = build
  const built = build._tag === "Running" ? build.partial.indexes : []
  const indexes = target.indexes.map(({ keys, name, unique }) => {
    const multi = built.some((index) => index.name === name && index.multi)
    return { name, keys, unique, multi }
  })
  const progress =
    build._tag === "Running"
      ? { cursor: build.cursor, last: build.last }
      : { reason: sortFields(build.reason as Fields) }
  return ["b", collection, id, sortFields({ ...target.options }), indexes, progress]
}

const decode = Schema.decodeUnknownResult(BuildRecord)

/** What `Builds.restorePartial` needs of a build. @category models */
export type Progress = Parameters<typeof Builds.restorePartial>[1]

/** The name of the collection and the progress, if this is the record of a running build. @category decoding */
export const toProgress = (record: Value): readonly [string, Progress] | undefined => {
  const decoded = decode(record)
  if (decoded._tag === "Failure") return undefined
  const [, name, , options, indexes, progress] = decoded.success
  const isValid = !("reason" in progress) && checkTarget(name, { options, indexes }) === undefined
  return isValid ? [name, { ...progress, target: { options, indexes } }] : undefined
}

const withoutMulti = (indexes: Definition["indexes"]) =>
  indexes.map(({ keys, name, unique }) => ({ name, keys, unique }))

const checkTarget = (collection: string, { indexes, options }: Definition) =>
  Validate.check({
    _tag: "CreateCollection",
    collection,
    indexes: withoutMulti(indexes),
    ...options
  })

/** Returns the builds, or what is wrong with their records. @category decoding */
export function* fromRecords(
  records: ReadonlyArray<Value>,
  collections: State["collections"],
  restorePartial: typeof Builds.restorePartial = Builds.restorePartial
): Work.Steps<State["builds"] | string> {
  const builds: Array<Build> = []
  for (const record of records) {
    const decoded = decode(record)
    if (decoded._tag === "Failure") return decoded.failure.message
    const [, name, id, options, specs, progress] = decoded.success
    const collection = Tree.get(collections, name)
    if (collection === undefined || name <= (builds.at(-1)?.collection ?? ""))
      return `the build of "${name}" has no collection, or is out of order`
    const indexes = withoutMulti(specs)
    const invalid = checkTarget(name, { options, indexes })
    if (invalid !== undefined)
      return `the build of "${name}" is refused: ${JSON.stringify(invalid)}`
    const common = { collection: name, id, target: { options, indexes } }
    if ("reason" in progress) {
      builds.push({ _tag: "Failed", ...common, ...progress })
      continue
    }
    const restored = yield* Work.wait(
      restorePartial(collection, { ...progress, target: { options, indexes: specs } })
    )
    if (restored._tag !== "Put")
      return `the build of "${name}" is refused: ${JSON.stringify(restored)}`
    builds.push({ _tag: "Running", ...common, ...progress, partial: restored.collection })
  }
  return builds
}
