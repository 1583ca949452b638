/**
 * The stream that carries live queries between a client and a node. The schemas are wire formats.
 *
 * Each subscription belongs to a *group*, whose results advance together from one version to the next (FN7).
 * A client is one group; a gateway has one for each page, and many on a stream. The caller numbers both.
 *
 * Payloads and results are JSON text, so that a node encodes a shared result once, whatever schemas its
 * subscribers have.
 */
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { jsonText } from "@distri/rpc/codec/json/jsonText"
import { WireError } from "@distri/rpc/wire/wireError"
import type { RpcError } from "@distri/rpc/request/RpcError"
import * as Service from "@distri/rpc/service/Service"

export const payloadMaxLength = 16_384
export const payloadTooLong = `the payload of a live query may have at most ${payloadMaxLength} characters as JSON; keep the rest in the database`
/** With the ids of all its subscribers, a result stays below the 1 MiB of a stream's item. */
export const resultMaxBytes = 768 * 1024
export const streamSubscriptionsMax = 10_000

/** Replaces any subscription with the same `id`. `user` and `headers` are as in a call. @category schemas */
export const Subscribe = Schema.Struct({
  id: Schema.Natural,
  group: Schema.Natural,
  query: Schema.String.check(Schema.isMaxLength(256)),
  payload: Schema.String,
  user: Schema.optional(Schema.String),
  headers: Schema.optional(Schema.Record(Schema.String, Schema.String)),
  traceparent: Schema.optional(Schema.String)
})
export type Subscribe = typeof Subscribe.Type

/**
 * In a request, asks to hear when the results of a group contain every write acknowledged so far (FN15). In a
 * frame, says so, for this token and the smaller ones.
 *
 * @category schemas
 */
export const Sync = Schema.Struct({ group: Schema.Natural, token: Schema.Natural })
export type Sync = typeof Sync.Type

/** The node takes `unsubscribe` first, and `sync` last. An empty request is a keep-alive. @category schemas */
export const Request = Schema.Struct({
  unsubscribe: Schema.Array(Schema.Natural),
  subscribe: Schema.Array(Subscribe),
  sync: Schema.Array(Sync)
})
export type Request = typeof Request.Type

/**
 * `json` is the query's result, its typed error, or an `RpcError`. `ended`: the node has not accepted the
 * subscription, and sends nothing more unless the caller subscribes again. For a caller that has asked, a result may
 * also be a patch to the previous one (`TextPatch.ts`).
 *
 * @category schemas
 */
export const Outcome = Schema.Struct({
  kind: Schema.Literals(["success", "failure", "refused"]),
  json: Schema.String,
  ended: Schema.Boolean
})
export type Outcome = typeof Outcome.Type

/** @category schemas */
export const Update = Schema.Struct({ ids: Schema.Array(Schema.Natural), outcome: Outcome })
export type Update = typeof Update.Type

/**
 * The results that have changed up to `version`. In each group that has an update, the other results still
 * hold at that version. With `more`, the next frame continues this one. Outcomes that have `ended` belong to
 * no version, and have 0.
 *
 * @category schemas
 */
export const Frame = Schema.Struct({
  version: Schema.Natural,
  updates: Schema.Array(Update),
  synced: Schema.Array(Sync),
  more: Schema.Boolean
})
export type Frame = typeof Frame.Type

/** Only nodes that serve a query offer it. Each subscription is checked by its query's `callers`. */
export class LiveService extends Service.make("distri/Live", {
  payload: Service.input(Request),
  success: Frame,
  stream: true,
  repeat: "read",
  callers: "anyone",
  concurrency: 100_000
}) {}

/** @category constructors */
export const refusal = (error: RpcError): Outcome => ({
  kind: "refused",
  json: Result.getOrThrow(jsonText(WireError).encode(error)),
  ended: false
})
