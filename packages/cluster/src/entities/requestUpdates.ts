/** Updates of stored requests. All keep the order of delivery. */
import type { Documents, Found } from "@distri/database/protocol/Documents"
import type { Operators, SingleOperation, UpdateDocument } from "@distri/store/command/Command"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import { type Request, Requests } from "../storage/collections.ts"
import type { Pending } from "./pure/Inbox.ts"

const { collection } = Requests

/**
 * Builds an update of a request. Requests are delivered in the order of `position`, which defaults to the
 * document's revision. An update changes the revision, so `min` stores the original one as `position`.
 */
export const updateOf = (
  { document, rev }: Found<Request>,
  changes: Omit<Operators, "min"> & Pick<typeof UpdateDocument.Type, "if" | "ifRev">
): SingleOperation => ({
  _tag: "UpdateDocument",
  collection,
  id: document._id,
  min: { position: rev },
  ...changes
})

/** Updates those of the requests that are still pending. */
export const updatePending = (
  documents: Documents,
  all: ReadonlyArray<Pending>,
  changes: Omit<Operators, "min">
) =>
  Effect.forEach(
    Arr.chunksOf(all, 100),
    (page) =>
      documents.execute({
        _tag: "Batch",
        operations: page.map(({ position, request: { _id } }) => ({
          _tag: "UpdateDocuments",
          collection,
          filter: { _id, isPending: true },
          min: { position },
          ...changes
        }))
      }),
    { discard: true, concurrency: 4 }
  )

/** What a request loses when it gets its final reply, or an operator retries it. */
export const troubleFields = ["held", "deliveries", "strikes"]
