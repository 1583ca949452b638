/** Checks the writes of `distri db` against the program's schemas, which the nodes have (DA44). */
import { Client } from "@distri/core"
import { checkDocuments, editDocument, fetchShapes, noteEdit } from "@distri/core/client/editing"
import { type Edit, formatIssues } from "@distri/core/cloud/EditServices"
import type { UpdateDocuments } from "@distri/store/command/Command"
import * as Language from "@distri/store/command/Language"
import { updateInSteps } from "@distri/store/update/Update"
import type { Document, Fields } from "@distri/store/value/Value"
import * as Work from "@distri/store/Work"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { booleanFlag } from "../Flags.ts"
import type { LocatedDocument } from "../formats/jsonRecords.ts"
import { failCommand } from "../Program.ts"
import * as Progress from "../Progress.ts"
import { streamDocuments } from "./Arguments.ts"

export const unchecked = booleanFlag(
  "unchecked",
  "Stores what does not fit the program's schema or its references"
)

const cure = "nothing was written; --unchecked stores it all the same"

/** Writes one document. */
export const edit = Effect.fnUntraced(function* (operation: Edit, isUnchecked: boolean) {
  const editing = editDocument(yield* Client, operation, { unchecked: isUnchecked })
  const { written } = yield* Effect.catchTag(editing, "DocumentMisfit", ({ message }) =>
    failCommand(`${message}\n${cure}`)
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
        `line ${line} does not fit the schema of "${collection}": ${formatIssues(misfit.issues)}\n${cure}`
      )
    })
  )

/** Tries the update on a copy of each match. One that the database refuses is left to it. */
export const checkUpdates = Effect.fnUntraced(function* (operation: typeof UpdateDocuments.Type) {
  const { collection, filter } = operation
  const nowMs = yield* Clock.currentTimeMillis
  const tryOn = (document: Fields) => {
    const environment = { nowMs, isInsert: false, language: Language.latest }
    const result = Work.finish(updateInSteps(document as Document, operation, environment))
    return result._tag === "Updated" ? result.document : document
  }
  const matches = streamDocuments({ collection, filter }, Infinity, {})
  yield* Stream.runForEach(inBatches(matches), (before) =>
    Effect.gen(function* () {
      const [misfit] = yield* checkDocuments(yield* Client, collection, before.map(tryOn), before)
      if (misfit === undefined) return
      const id = JSON.stringify(before[misfit.position]!["_id"])
      yield* failCommand(
        `${id} would not fit the schema of "${collection}": ${formatIssues(misfit.issues)}\n${cure}`
      )
    })
  )
})

const inBatches = <A, E, R>(items: Stream.Stream<A, E, R>) =>
  Stream.grouped(Progress.ofItems(items, "checking"), 1000)
