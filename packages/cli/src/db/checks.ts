/** Checks the writes of `distri db` against the program's schemas, which the nodes have (DA44). */
import { Client } from "@distri/core"
import { checkDocuments, editDocument, fetchShapes, noteEdit } from "@distri/core/client/editing"
import { type Edit, formatIssues } from "@distri/core/cloud/EditServices"
import { withoutTriggers } from "@distri/core/client/triggers"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { booleanFlag } from "../Flags.ts"
import type { LocatedDocument } from "../formats/jsonRecords.ts"
import { note } from "../Output.ts"
import { failCommand } from "../Program.ts"
import * as Progress from "../Progress.ts"
import { withDateAdvice } from "./dataPath.ts"

export const unchecked = booleanFlag(
  "unchecked",
  "Operates on documents as stored, bypassing the program's schema, upgrades, reference checks and triggers"
)

/** With `--unchecked`, lets the command write a collection that has triggers, and says which it skips (TG7). */
export const skipTriggers = <A, E, R>(
  command: Effect.Effect<A, E, R>,
  flags: { readonly unchecked: boolean }
) =>
  flags.unchecked
    ? Effect.provideServiceEffect(
        command,
        Client,
        Client.use((client) => withoutTriggers(client, note))
      )
    : command

const cure = "nothing was written; --unchecked stores it anyway"

/** Writes one document. */
export const edit = Effect.fnUntraced(function* (operation: Edit, isUnchecked: boolean) {
  const editing = editDocument(yield* Client, operation, { unchecked: isUnchecked })
  const { written } = yield* Effect.catchTag(editing, "DocumentMisfit", ({ message }) =>
    failCommand(`${withDateAdvice(message)}\n${cure}`)
  )
  const { _tag, ...fields } = written
  return fields
})

/** Has a node log a change of many documents, before it begins. */
export const announce = (action: string) => Client.use((client) => noteEdit(client, action))

/** Without one, there is no need to read all documents for a check. */
export const hasSchema = (collection: string) =>
  Effect.map(Client.use(fetchShapes), ({ collections }) =>
    collections.some(({ name }) => name === collection)
  )

/** Fails at the first of the records that the program could not read. */
export const checkRecords = <E>(collection: string, records: Stream.Stream<LocatedDocument, E>) =>
  Stream.runForEach(inBatches(records), (batch) =>
    Effect.gen(function* () {
      const documents = batch.map(({ document }) => document)
      const [misfit] = yield* checkDocuments(yield* Client, collection, documents)
      if (misfit === undefined) return
      const { line } = batch[misfit.position]!
      yield* failCommand(
        `line ${line} does not match the schema of "${collection}": ${formatIssues(misfit.issues)}\n${cure}`
      )
    })
  )

const inBatches = <A, E, R>(items: Stream.Stream<A, E, R>) =>
  Stream.grouped(Progress.ofItems(items, "checking"), 1000)
