/** The stage that checks and holds the files which a write puts into documents (FI1, FI4). */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { memoize } from "effect/Function"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { Gate } from "../../database/caller/Gate.ts"
import { FileRecords, Holds, writtenBy } from "../../database/node/internal/fileRecords.ts"
import { Acting } from "../../rpc/Actor.ts"
import { attach } from "../files/attach.ts"
import type { Stage, Writer } from "./Stage.ts"

export const files: Stage = {
  // An untyped field may hold a file too, so only the values of a write tell.
  appliesTo: () => true,

  observe: (result, { host, writer }) => {
    if (writer.sent && hasFiles(host.current()) && mayAttachResults(host.gate))
      seenBy(writer).push(result)
  },

  write: (request, run, next) =>
    next(writtenBy(request.operation).length === 0 ? request : { ...request, hasFiles: true }, run),

  follow: (applied, { writer }) => {
    if (applied.hasFiles !== true) return undefined
    return attach(applied.draft, {
      sent: writer.sent,
      seen: seenBy(writer),
      getRecord: (id) => writer.open(Holds) ?? writer.stored.get(FileRecords, id),
      apply: (operation) => writer.apply({ definition: FileRecords, operation })
    }).pipe(Effect.catch(writer.abort))
  }
}

/** What `db` has returned to a mutation. Its user may attach the files in that. */
const seenBy = memoize<Writer, Array<unknown>>(() => [])

export const hasFiles = ({ collections }: State): boolean =>
  Tree.get(collections, FileRecords.collection) !== undefined

/** On a closed node, a user may not attach what the calling fiber reads as the system. */
export const mayAttachResults = ({ options }: Gate): boolean =>
  !options.isClosed || Fiber.getCurrent()!.getRef(Acting)?._tag !== "System"
