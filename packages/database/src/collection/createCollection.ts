/** Creates a typed collection and its missing indexes, and reports conflicts with the stored definition. */
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import { IndexExists, InvalidCommand } from "@distri/store/command/Refusal"
import type { Definition, DocumentSchema } from "./schema/Definition.ts"
import type { Description, Documents } from "../protocol/Documents.ts"
import * as IndexBuilds from "./IndexBuilds.ts"
import { pickDefined } from "../protocol/pickDefined.ts"

const optionNames = ["expires", "documentsMax", "bytesMax"] as const
type Index = Description["indexes"][number]

/** The part of a definition that the database stores. */
export const storedDefinition = (definition: Definition<DocumentSchema>) => {
  const { collection, indexes } = definition
  return { collection, indexes, ...pickDefined(definition, optionNames) }
}

export const create = Effect.fnUntraced(function* <E>(
  documents: Documents<E>,
  definition: Definition<DocumentSchema>
) {
  const { describe, execute } = documents
  const { collection, indexes } = definition
  const creation = execute({ _tag: "CreateCollection", ...storedDefinition(definition) })
  const alreadyExists = yield* failsWith("CollectionExists", creation)
  if (!alreadyExists) return

  // Creates the missing indexes. Creating an identical index again succeeds, so `IndexExists` is a conflict.
  const conflictingIndexes = yield* Effect.filter(indexes, (index) =>
    failsWith("IndexExists", IndexBuilds.run(documents, { _tag: "CreateIndex", collection, index }))
  )
  const stored = yield* describe(collection)
  // An extra index is only a warning: a newer release of the application may have added it.
  for (const index of stored.indexes)
    if (!indexes.some(({ name }) => name === index.name))
      yield* Effect.logWarning(
        `"${collection}" keeps the index "${index.name}" ${formatIndex(index)}, which its definition does not name; \`alter\` removes it`
      )

  const optionConflicts = describeOptionConflicts(stored, definition)
  const indexConflicts = conflictingIndexes.map((index) => describeIndexConflict(stored, index))
  if (optionConflicts.length === 0 && indexConflicts.length === 0) return
  const issue = `"${collection}" exists with another definition: ${[...optionConflicts, ...indexConflicts].join("; ")}. To apply the new definition, run \`alter\` of the collection once`
  if (optionConflicts.length > 0) return yield* new InvalidCommand({ path: "", issue })
  // A new field in `IndexExists` would change the wire format, so the details go into its message.
  const error = new IndexExists({ collection, index: conflictingIndexes[0]!.name })
  return yield* Object.defineProperty(error, "message", { value: issue })
})

const failsWith = <A, E>(tag: string, write: Effect.Effect<A, E>): Effect.Effect<boolean, E> =>
  Effect.matchEffect(write, {
    onSuccess: () => Effect.succeed(false),
    onFailure: (error) =>
      Predicate.isTagged(error, tag) ? Effect.succeed(true) : Effect.fail(error)
  })

const describeOptionConflicts = (stored: Description, defined: Description) =>
  optionNames
    .filter((name) => stored[name] !== defined[name])
    .map((name) => {
      const [actual, expected] = [stored, defined].map(
        (side) => JSON.stringify(side[name]) ?? "not set"
      )
      return `${name} is ${actual} in the database and ${expected} in the definition`
    })

const describeIndexConflict = (stored: Description | undefined, index: Index) => {
  const actual = stored?.indexes.find(({ name }) => name === index.name)
  return `the index "${index.name}" is ${actual ? formatIndex(actual) : "defined differently"} in the database and ${formatIndex(index)} in the definition`
}

const formatIndex = ({ keys, unique }: Index) =>
  `(${keys.join(", ")})${unique === true ? " unique" : ""}`
