/** Defines the long-polling RPC service for remote watches. Its handler is in `DatabaseServices.ts`. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Json from "@distri/store/value/Json"
import { WatchError } from "./DatabaseError.ts"
import { packed } from "./Packed.ts"
import { WatchPoll, WatchReply } from "./WatchPoll.ts"
import * as JsonApi from "./jsonApi.ts"
import * as Service from "@distri/rpc/service/Service"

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
 */
export class Watch extends Service.make("Watch", {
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
}) {}
