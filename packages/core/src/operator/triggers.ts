/** How the command line and the dashboard list triggers, read histories, and write without triggers (TG7). */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import type { Fields } from "@distri/store/value/Value"
import { ListTriggers } from "@distri/features/triggers/TriggerServices"
import { uncheckedKeySuffix } from "@distri/database/protocol/swapKey"
import type * as History from "@distri/functions/History"
import type { Client } from "../Client.ts"
import { ifAvailable, noteEdit } from "./editing.ts"

type Tool = Client["Service"]

export const listTriggers = (client: Tool, asksOthers = false) =>
  Effect.map(
    ifAvailable(client, ListTriggers, client.call(ListTriggers, { asksOthers })),
    (all) => all ?? []
  )

/**
 * Returns a client whose direct writes skip triggers. Before the first such write to a collection, a node logs it, and
 * `onSkip` gets a sentence that names the triggers.
 */
export const withoutTriggers = Effect.fnUntraced(function* <R = never>(
  client: Tool,
  onSkip: (message: string) => Effect.Effect<void, never, R> = () => Effect.void
) {
  const all = yield* listTriggers(client)
  if (all.length === 0) return client
  const context = yield* Effect.context<R>()
  const reported = new Set<string>()
  const report = (collection: string) => {
    if (reported.has(collection)) return Effect.void
    reported.add(collection)
    const names = all.flatMap((each) => (each.collection === collection ? `"${each.name}"` : []))
    const action = `skips the triggers of "${collection}": ${names.join(", ")}`
    return Effect.andThen(
      noteEdit(client, action),
      Effect.provideContext(onSkip(`this command ${action}`), context)
    )
  }
  const execute: Tool["documents"]["execute"] = Effect.fnUntraced(function* (operation, options) {
    const skipped = (operation._tag === "Batch" ? operation.operations : [operation]).filter(
      ({ _tag, collection, ...rest }) =>
        /Document|DeleteCollection/.test(_tag) &&
        Object(rest).ifRev !== 0 &&
        all.some((each) => each.collection === collection)
    )
    if (skipped.length === 0) return yield* client.documents.execute(operation, options)
    for (const { collection } of skipped) yield* report(collection)
    const key =
      options?.idempotencyKey ?? `${yield* Clock.currentTimeMillis}/${yield* Random.nextInt}`
    const idempotencyKey = key + uncheckedKeySuffix
    return yield* client.documents.execute(operation, { ...options, idempotencyKey })
  })
  return { ...client, documents: { ...client.documents, execute } }
})

/** The newest `limit` entries of a collection's histories, or of one document. Undefined if it has no history. */
export const readHistory = Effect.fnUntraced(function* (
  client: Tool,
  collection: string,
  filter: Fields,
  limit: number
) {
  const all = yield* listTriggers(client)
  const histories = all.filter((each) => each.isHistory && each.collection === collection)
  if (histories.length === 0) return undefined
  const entries: Array<Entry> = []
  for (const { name } of histories) {
    // With a tenant, no index begins with `at`, but the ids begin with the time.
    const sort = [["documentId" in filter ? "at" : "_id", -1]] as const
    const query = { collection: name, filter, sort }
    const enough = entries.length + limit
    let cursor: string | undefined
    do {
      const page = { cursor, limit: Math.min(enough - entries.length, 1000) }
      const { found, next } = yield* client.documents.read(query, page)
      entries.push(...found.map(({ document }) => document as never))
      cursor = next
    } while (cursor !== undefined && entries.length < enough)
  }
  return entries.toSorted((a, b) => +b.at - +a.at).slice(0, limit)
})

export type Entry = History.Entry["Type"]
