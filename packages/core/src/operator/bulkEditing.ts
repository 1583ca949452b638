/** How a tool selects and writes many documents through the data path of a node, in batches (DA44). */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { pageMax } from "@distri/store/command/Limits"
import type { Decoded } from "@distri/store/value/Json"
import * as Packed from "@distri/store/value/Packed"
import type { Document, Fields, Value } from "@distri/store/value/Value"
import {
  type BulkEdit,
  type EditByFilter,
  EditDocuments,
  EditRefused,
  FindMatches
} from "@distri/features/admin/services/BulkEditServices"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"
import * as Address from "@distri/rpc/transport/Address"
import type { Client } from "../Client.ts"
import { withOperator } from "./operatorName.ts"

/** Long enough to outlast an election, or backpressure from the log. */
const options = { timeout: "1 minute" } as const

/** The matches as `db` finds them, in the order of `_id`. Each has only `_id` and the top-level `fields`. */
export const findMatches = (
  { call }: Client["Service"],
  collection: string,
  filter: Fields,
  fields: ReadonlyArray<string> = []
) =>
  Stream.paginate(
    { limit: pageMax } as { readonly limit: number; readonly cursor?: string },
    Effect.fnUntraced(function* (page) {
      const request = { collection, filter: Packed.encode(filter), fields, ...page }
      const reply = yield* orTooLarge(call(FindMatches, request, options), page.limit)
      if (reply === undefined)
        return [[] as Array<Document>, Option.some({ ...page, limit: page.limit >> 1 })] as const
      const next = Option.map(Option.fromUndefinedOr(reply.next), (cursor) => ({ ...page, cursor }))
      return [(Packed.decode(reply.documents) as Decoded).value as Array<Document>, next] as const
    })
  )

export const sendBatch = ({ call }: Client["Service"], edit: BulkEdit, isDryRun: boolean) =>
  withOperator(call(EditDocuments, { edit: Packed.encode(edit as Value), isDryRun }, options))

/** Returns the function that sends the batches of one dry run. Each goes to the node that has kept the previous one. */
export const beginDryRun = ({ call, nodes }: Client["Service"]) => {
  let draft: (typeof EditDocuments.successSchema)["Type"]["draft"]
  return Effect.fnUntraced(function* (edit: BulkEdit) {
    const follows = draft && { follows: draft.id }
    const request = { edit: Packed.encode(edit as Value), isDryRun: true, ...follows }
    const views = draft && Option.getOrUndefined(yield* Stream.runHead(nodes))
    const node = views?.get(draft!.node as NodeId)?.info.address ?? ""
    const anywhere = call(EditDocuments, request, options)
    const reply = yield* Address.is(node)
      ? call(EditDocuments, request, { ...options, node }).pipe(
          Effect.catch((error) => (error instanceof EditRefused ? Effect.fail(error) : anywhere))
        )
      : anywhere
    draft = reply.draft ?? draft
    return reply
  }, withOperator)
}

/** Applies `edit` once to each of `ids` that still matches. Emits the counts of each atomic batch. */
export const editByFilter = (
  client: Client["Service"],
  edit: EditByFilter,
  ids: ReadonlyArray<string>,
  isDryRun: boolean
) => {
  const send = isDryRun ? beginDryRun(client) : (each: BulkEdit) => sendBatch(client, each, false)
  return inBatches(ids, ($in) =>
    send({ ...edit, filter: { $and: [{ _id: { $in } }, edit.filter] } })
  )
}

/** Sends `items` in order. Only the node can tell what fits into a mutation, so a batch that does not is halved. */
export const inBatches = <I, A, E>(
  items: ReadonlyArray<I>,
  send: (batch: ReadonlyArray<I>, start: number) => Effect.Effect<A, E>
): Stream.Stream<A, E> =>
  Stream.paginate(
    { start: 0, size: pageMax },
    Effect.fnUntraced(function* ({ size, start }) {
      const batch = items.slice(start, start + size)
      if (batch.length === 0) return [[], Option.none()] as const
      const reply = yield* orTooLarge(send(batch, start), batch.length)
      if (reply === undefined) return [[], Option.some({ start, size: batch.length >> 1 })] as const
      const next = { start: start + size, size: Math.min(Math.ceil(size * 1.1), pageMax) }
      return [[reply], Option.some(next)] as const
    })
  )

const mayBeForSize = new Set(["InvalidCommand", "FilterError", "LimitReached", "TooLarge"])

/** Undefined if nothing has happened, and fewer than `size` documents may succeed. */
const orTooLarge = <A, E>(call: Effect.Effect<A, E>, size: number) =>
  call.pipe(
    Effect.catch((error): Effect.Effect<undefined, E> =>
      size > 1 && error instanceof EditRefused && mayBeForSize.has(error.reason._tag)
        ? Effect.undefined
        : Effect.fail(error)
    )
  )
