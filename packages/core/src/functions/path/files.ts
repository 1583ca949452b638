/** The stages that check the files which a write puts into documents (FI1, FI4) or passes on (FI14). */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { Change } from "@distri/store/watch/Change"
import type { Gate } from "../../database/caller/Gate.ts"
import { FileRecords, Holds, writtenBy } from "../../database/node/internal/fileRecords.ts"
import { isSystemCollection } from "../../database/node/internal/systemCollections.ts"
import { Acting } from "../../rpc/Actor.ts"
import { attach, idsInPayloads, passOn, type Steps } from "../files/attach.ts"
import { perAttempt } from "./perAttempt.ts"
import type { Stage, Writer } from "./Stage.ts"

export const files: Stage = {
  // An untyped field may hold a file too, so only the values of a write tell.
  appliesTo: (_, { collection }) => !isSystemCollection(collection),

  observe: (result, { host, writer }) => {
    if (hasFiles(host.current()) && mayAttachResults(host.gate)) seenBy(writer).push(result)
  },

  write: (request, run, next) =>
    next(writtenBy(request.operation).length === 0 ? request : { ...request, hasFiles: true }, run),

  follow: ({ draft, hasFiles: writesFiles, operation }, { host, writer }) => {
    if (writesFiles !== true) return undefined
    const attaching = attach(draft, stepsOf(writer)).pipe(Effect.catch(writer.abort))
    if (writer.sent === undefined || !mayAttachResults(host.gate)) return attaching
    const stored = storedBy(writer)
    // A document that is saved as it was is no change.
    if (draft.changes.length === 0 && "id" in operation)
      return Effect.map(writer.get(operation.collection, operation.id), (found) =>
        stored.push(found?.document)
      )
    stored.push(draft.changes.map((change) => (change as Change).after?.document))
    return attaching
  }
}

/** For the collections of jobs, runs, messages and events. What a mutation reads there gives it no file. */
export const filesInPayloads: Stage = {
  appliesTo: (_, { collection }) => isSystemCollection(collection),

  follow: ({ draft, operation }, { writer }) => {
    if (writer.sent === undefined || !hasFiles(draft.state)) return undefined
    const fileIds = idsInPayloads(operation)
    if (fileIds.size === 0) return undefined
    return passOn(fileIds, storedBy(writer), stepsOf(writer)).pipe(Effect.catch(writer.abort))
  }
}

const stepsOf = (writer: Writer): Steps => ({
  sent: writer.sent,
  seen: seenBy(writer),
  getRecord: (id) => writer.open(Holds) ?? writer.stored.get(FileRecords, id),
  apply: (operation) => writer.apply({ definition: FileRecords, operation })
})

/** The documents to which a mutation has written files. Its user may pass those on. */
const storedBy = perAttempt<Array<unknown>>(() => [])

/** What `db` has returned to a mutation. Its user may attach the files in that. */
const seenBy = perAttempt<Array<unknown>>(() => [])

export const hasFiles = ({ collections }: State): boolean =>
  Tree.get(collections, FileRecords.collection) !== undefined

/** On a closed node, a user may not attach what the calling fiber reads as the system. */
export const mayAttachResults = ({ options }: Gate): boolean =>
  !options.isClosed || Fiber.getCurrent()!.getRef(Acting)?._tag !== "System"
