/** Refuses a restore whose result would exceed a limit of the database (BK36). */
import { Client } from "@distri/core"
import { ifAvailable } from "@distri/core/operator/editing"
import { MeasureRoom } from "@distri/features/admin/services/RestoreServices"
import { sizerFor } from "@distri/database/node/writes/sizer"
import { limitNames } from "@distri/database/node/pure/Capacity"
import type { Document } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { formatBytes, plural } from "../terminal/Output.ts"
import { failCommand } from "../terminal/Program.ts"
import * as Plan from "../loading/plan.ts"
import { none } from "../loading/upgrading.ts"

/** `all` have the definitions that they will have, and only the documents to be written. */
export const check = Effect.fnUntraced(function* (
  all: ReadonlyArray<Plan.Source>,
  keeps: boolean,
  isDropped: (collection: string, id: string) => boolean
) {
  const client = yield* Client
  const room = yield* ifAvailable(client, MeasureRoom, client.call(MeasureRoom, undefined))
  if (room === undefined) return
  const growth = { maxBytes: 0, maxDocuments: 0, memory: 0 }
  const findExceeded = () => limitNames.find((it) => growth[it] > Math.max(0, room[it]))
  const sizers = yield* Effect.forEach(all, ({ definition }) => sizerFor(definition))
  const count = (at: number, document: Document, sign: number) => {
    const size = sizers[at]!(document)
    for (const limit of limitNames) growth[limit] += sign * size[limit]
  }
  for (const [at, { documents }] of all.entries())
    yield* Stream.runForEach(documents, (each) => Effect.sync(() => count(at, each, 1)))
  // Most backups fit even beside all that they replace.
  if (findExceeded() === undefined) return
  for (const [at, { documents, name }] of all.entries()) {
    const written = new Set<string>()
    yield* Plan.forEachWithCurrent({ upgrade: none }, name, documents, (document, current) => {
      if (current === undefined) return
      count(at, keeps ? document : current, -1)
      written.add(current._id)
    })
    yield* Stream.runForEach(Plan.stored(name, {}), (found) => {
      const { _id } = found as Document
      if (!written.has(_id) && isDropped(name, _id)) count(at, found as Document, -1)
      return Effect.void
    })
  }
  const limit = findExceeded()
  if (limit === undefined) return
  const show = (amount: number) =>
    limit === "maxDocuments" ? plural(amount, "document") : formatBytes(amount)
  return yield* failCommand(
    `the restore would add ${show(growth[limit])} to the database, which has room for ${show(Math.max(0, room[limit]))}, so nothing was restored; restore less, delete documents, or ${limit === "memory" ? "give each node more memory and --max-old-space-size" : `raise databaseLimits.${limit}`}`
  )
})
