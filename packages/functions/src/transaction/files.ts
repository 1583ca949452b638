/** Checks the files that a transaction stores in documents (FI1, FI4) or passes to background work (FI14). */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { Gate } from "@distri/database/caller/Gate"
import type { Any } from "@distri/database/collection/schema/Definition"
import { FileRecords, Holds, writtenBy } from "@distri/database/node/files/fileRecords"
import { isSystemCollection } from "@distri/database/node/replica/systemCollections"
import { Acting } from "@distri/rpc/request/Actor"
import * as Attach from "../files/attach.ts"
import type { Applied, Write } from "./apply.ts"
import type { Transaction } from "./Transaction.ts"

/** The values whose files the caller may use, even if another user uploaded them. */
export interface Usable {
  /** What `db` has returned. Its files may be attached or passed on. */
  readonly results: Array<unknown>
  /** The documents to which files were written. Their files may be passed on. */
  readonly written: Array<unknown>
}

/** Reading a system collection, such as the jobs, grants no access to files. */
export const noteResult = (tx: Transaction, { collection }: Any, result: unknown): void => {
  if (tx.options.sent === undefined || isSystemCollection(collection)) return
  tx.mayReadFiles ??= hasFiles(tx.snapshot) || hasFiles(tx.host.current())
  if (tx.mayReadFiles && mayAttachResults(tx.host.gate)) usableIn(tx).results.push(result)
}

/** An untyped field may hold a file too, so this examines the values instead of the schema. */
export const areWrittenBy = ({ definition, operation }: Write): boolean =>
  !isSystemCollection(definition.collection) && writtenBy(operation).length > 0

export const attach = (tx: Transaction, applied: Applied): Effect.Effect<unknown> => {
  const { changes, draft, operation } = applied
  const attaching = Attach.attach(draft, stepsOf(tx)).pipe(Effect.catch(tx.abort))
  if (tx.options.sent === undefined || !mayAttachResults(tx.host.gate)) return attaching
  const { written } = usableIn(tx)
  // A document that is saved unmodified does not appear in the changes.
  if (changes.length === 0 && "id" in operation)
    return Effect.map(tx.get(operation.collection, operation.id), (it) =>
      written.push(it?.document)
    )
  written.push(changes.map(({ after }) => after?.document))
  return attaching
}

/** Checks the files in the payload of a job, a workflow run, a message or an event. */
export const checkPayload = (tx: Transaction, { draft, operation }: Applied) => {
  if (!tx.options.sent || !hasFiles(draft.state)) return Effect.void
  const fileIds = Attach.idsInPayloads(operation)
  if (fileIds.size === 0) return Effect.void
  return Attach.passOn(fileIds, usableIn(tx).written, stepsOf(tx)).pipe(Effect.catch(tx.abort))
}

const usableIn = (tx: Transaction) => (tx.files ??= { results: [], written: [] })

const stepsOf = (tx: Transaction): Attach.Steps => ({
  sent: tx.options.sent,
  seen: [usableIn(tx).results, tx.triggerQueue.documents],
  getRecord: (id) => tx.open(Holds) ?? tx.reader.stored.get(FileRecords, id),
  apply: (operation) => tx.storeUnchecked(FileRecords, operation)
})

const hasFiles = ({ collections }: State): boolean =>
  Tree.get(collections, FileRecords.collection) !== undefined

/** A user may not attach what the calling fiber reads as the system. */
const mayAttachResults = ({ options }: Gate): boolean =>
  !options.hasUsers || Fiber.getCurrent()!.getRef(Acting)?._tag !== "System"
