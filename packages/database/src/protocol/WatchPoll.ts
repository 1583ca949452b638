/**
 * The wire format of the long poll that remote watches use. The reply has the changes after a
 * position, or no changes if the wait timed out.
 *
 * The node keeps no state between polls. So the next poll may go to any node, and a watcher that stops
 * polling uses no resources.
 */
import type * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { FieldsSchema, FilterSchema } from "@distri/store/command/Command"
import { pageMax } from "@distri/store/command/Limits"
import type { Query } from "@distri/store/query/Query"
import { LogIndex } from "@distri/store/value/LogIndex"
import type { WatchError } from "./DatabaseError.ts"
import { ResumeToken } from "./Documents.ts"

/** The longest wait of a poll, in ms. Shorter than the idle timeouts of connections and proxies. */
export const waitMaxMs = 20_000

/**
 * A poll request.
 *
 * - `after`: the `token` of a reply or an event, or `{ version }` from a read of this collection. Default:
 *   from now on.
 * - `after.log`: the id of the log that `version` refers to, since a cloud that lost its data starts a new
 *   log. Default: the log id that a client sends with each request, or else the node's own.
 * - `limit`: events per reply, default and at most 1,000. A reply also ends at about 768 KiB.
 * - `waitMs`: how long to wait for a change. The node caps it at 20 s. Default 0.
 */
export const WatchPoll = Schema.Struct({
  collection: Schema.String,
  filter: Schema.optionalKey(FilterSchema),
  after: Schema.optionalKey(
    Schema.Union([
      ResumeToken,
      Schema.Struct({ version: LogIndex, log: Schema.optionalKey(Schema.String) })
    ])
  ),
  limit: Schema.optionalKey(Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: pageMax }))),
  waitMs: Schema.optionalKey(Schema.Natural)
})
export type WatchPoll = typeof WatchPoll.Type

/** See `ChangeEvent` in `Documents.ts`. */
export const WatchedChange = Schema.Struct({
  kind: Schema.Literals(["entered", "changed", "left"]),
  cause: Schema.Literals(["added", "updated", "deleted", "expired"]),
  id: Schema.String,
  version: LogIndex,
  before: Schema.optionalKey(FieldsSchema),
  after: Schema.optionalKey(FieldsSchema),
  token: ResumeToken
})
export type WatchedChange = typeof WatchedChange.Type

/**
 * The reply to a poll.
 *
 * - `node`: the address of the node that replied. The client may send its next poll there.
 * - `start`: the position at which the poll began.
 * - `token`: the position after the last change examined. It advances even if no change matched.
 */
export const WatchReply = Schema.Struct({
  node: Schema.String,
  start: ResumeToken,
  events: Schema.Array(WatchedChange),
  token: ResumeToken
})
export type WatchReply = typeof WatchReply.Type

/**
 * Watches a query's matches for changes after `version`. Each call of the returned function continues after
 * the previous one. With `wait`, the call waits for a change, but may still return none. It fails once
 * no node has been in contact with a majority for `graceMs`.
 */
export type OpenChanges<E> = (
  query: Pick<Query, "collection" | "filter">,
  version: LogIndex,
  graceMs: number
) => (wait: boolean) => Effect.Effect<Pick<WatchReply, "events" | "token">, WatchError | E>
