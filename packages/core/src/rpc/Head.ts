/**
 * What a request and its answer say beside their bodies.
 */
import * as Schema from "effect/Schema"
import { Refusal } from "./RpcError.ts"

/** Names and keys: a refusal repeats them, and must fit into a head itself. */
export const nameMaxLength = 256
/** The parameters of one request, in UTF-16 units. What is larger belongs into the data. */
export const paramsMaxLength = 16_384

const Name = Schema.String.check(Schema.isMaxLength(nameMaxLength))
const Count = Schema.Number.check(
  Schema.isBetween({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER })
)

/**
 * What all requests to a service have in common. Keep one for each service: it remembers how it is
 * written.
 *
 * `mode`: the form of the body. `bytes`: the caller's own. `typed`: the schema's in `SchemaBinary`,
 * which every release reads. `compact`: the schema's in `CompactCodec`. `tolerant`: in `TolerantCodec`, for a
 * node with other schemas. The answer has the same form.
 *
 * `fingerprint`: of the schemas. In the modes `bytes` and `tolerant` only the `Flow`, if the call streams. So a
 * node of an earlier release refuses every stream, and gets no frame that it does not know.
 *
 * @category schemas
 */
export const Target = Schema.Struct({
  service: Name,
  mode: Schema.Literals(["typed", "bytes", "compact", "tolerant"]),
  params: Schema.optionalKey(Schema.Array(Schema.String)),
  fingerprint: Schema.optionalKey(Name)
})
/** @category models */
export type Target = typeof Target.Type & { written?: Uint8Array }

/**
 * - `size`: length of the body. `remainingMs`: time left, since clocks differ.
 * - `seen`: the highest version of the database's `log` that the caller knows of.
 *
 * @category schemas
 */
export const RequestHead = Schema.Struct({
  target: Target,
  size: Count,
  remainingMs: Count,
  idempotencyKey: Schema.UndefinedOr(Name),
  log: Name,
  seen: Count
})
/** @category models */
export interface RequestHead extends Omit<typeof RequestHead.Type, "target"> {
  readonly target: Target
}

/**
 * A node's load when it answered: requests that run and wait, mean handler time of the service
 * asked for (0: unknown), and the version of which log its database has. Versions of two logs do
 * not compare: a cloud that was started anew begins with another log.
 *
 * @category schemas
 */
export const LoadHead = Schema.Struct({
  inFlight: Count,
  queued: Count,
  meanMs: Count,
  log: Schema.String,
  version: Count
})
/** @category models */
export type LoadHead = typeof LoadHead.Type

/**
 * `outcome`: `success` and `failure` have a body, the encoded result or typed error; `refused` has
 * a `refusal`, and the `Shape` of the service as its body if the fingerprint differs. `open`: the handler of a
 * stream starts, and another reply will end it.
 *
 * @category schemas
 */
export const ReplyHead = Schema.Struct({
  outcome: Schema.Literals(["success", "failure", "refused", "open"]),
  size: Count,
  load: LoadHead,
  refusal: Schema.optionalKey(Refusal)
})
/** @category models */
export type ReplyHead = typeof ReplyHead.Type
