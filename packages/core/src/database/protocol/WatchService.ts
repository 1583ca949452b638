/**
 * Defines the long-polling RPC services for remote watches. Their handlers are in `DatabaseServices.ts` and
 * `QueryServices.ts`.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { isNewRead } from "@distri/store/command/Language"
import { needsLongLists, searchesText } from "@distri/store/filter/Filter"
import * as Json from "@distri/store/value/Json"
import { WatchError } from "./DatabaseError.ts"
import { packed } from "./Packed.ts"
import { WatchPoll, WatchReply } from "./WatchPoll.ts"
import * as JsonApi from "./internal/jsonApi.ts"
import * as Service from "../../rpc/Service.ts"

const decodePoll = Schema.decodeUnknownEffect(WatchPoll)

/** Decodes a call made with `Client.sendDataWithParams`. `Watch` describes the parameters. */
const decodeUntypedPoll = Effect.fnUntraced(function* (
  data: Uint8Array,
  params: ReadonlyArray<string>
) {
  const [collection = "", after = "", limit = "", waitMs = ""] = params
  const filterField =
    data.length === 0 ? {} : yield* JsonApi.decodeCollectionAnd("filter")(data, params)
  return yield* decodePoll({
    ...filterField,
    collection,
    ...(after !== "" && { after: /^\d+$/.test(after) ? { version: Number(after) } : after }),
    ...(limit !== "" && { limit: Number(limit) }),
    ...(waitMs !== "" && { waitMs: Number(waitMs) })
  }).pipe(Effect.mapError(({ message }) => message))
})

const encodeUntypedReply = ({ events, token }: WatchReply) =>
  Effect.sync(() =>
    new TextEncoder().encode(JSON.stringify({ events: Json.toJson(events as never), token }))
  )

const options = {
  payload: packed(WatchPoll),
  success: packed(WatchReply),
  error: WatchError,
  access: "database",
  repeat: "read",
  concurrency: 10_000,
  // A long poll mostly waits, so it does not count as load.
  waits: true,
  // The largest part of a poll is its filter, which has at most 512 KiB.
  bodyBytesMax: 1024 * 1024,
  bytes: { decode: decodeUntypedPoll, encode: encodeUntypedReply }
} as const

/**
 * Returns a collection's changes after the position `WatchPoll.after`. Poll again with the `token` of the
 * reply.
 *
 * With `sendDataWithParams`, the data is a JSON filter or empty, and the reply is JSON with `events` and
 * `token`. These are the parameters, where `""` selects the default:
 *
 * 1. the collection
 * 2. the position: a token, or the version that a read returned (default: now)
 * 3. the maximum number of events per reply
 * 4. the maximum wait in ms
 *
 * @category protocols
 * @since 0.1.0
 */
export class Watch extends Service.make("Watch", options) {}

/** `Watch` under a name that only nodes with text search offer (QA10). @category protocols */
export class WatchText extends Service.make("distri/Watch", options) {}

/** `Watch` under a name that only nodes with long `$in` lists offer (QA10). @category protocols */
export class Watch2 extends Service.make("distri/Watch2", options) {}

/** `Watch` under a name that only nodes with `$search` offer (QA10). @category protocols */
export class Watch3 extends Service.make("distri/Watch3", options) {}

/** `Watch` under a name that only nodes with `$near` offer (QA10). @category protocols */
export class Watch4 extends Service.make("distri/Watch4", options) {}

/** @category protocols */
export const watchServices = [Watch, WatchText, Watch2, Watch3, Watch4] as const

/** Picks the service for a poll, so that it reaches a node that supports its filter. @category getters */
export const serviceFor = ({ filter }: Pick<WatchPoll, "filter">) => {
  if (isNewRead({ filter }, 3)) return isNewRead({ filter }, 4) ? Watch4 : Watch3
  return needsLongLists(filter) ? Watch2 : searchesText(filter) ? WatchText : Watch
}
