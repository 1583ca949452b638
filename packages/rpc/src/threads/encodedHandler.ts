/** Wraps a thread's handler in its codecs, with the checks that `server/Endpoint.ts` makes of a result. */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Arr from "effect/Array"
import * as Predicate from "effect/Predicate"
import * as Parts from "../codec/values/Parts.ts"
import { makeInvoke } from "../server/invoke.ts"
import { withoutSlip } from "../server/results.ts"
import { makeLossCheck, toSchemaViolation } from "../server/schemaViolations.ts"
import { streamOf } from "../server/streamHandler.ts"
import { CurrentRequest, shownToCaller } from "../request/RequestContext.ts"
import type * as Service from "../service/Service.ts"
import { makePayloadDecoder } from "./callInput.ts"
import { checkedCodecsOf } from "./checkedCodecs.ts"
import type { Body, Outcome } from "./messages.ts"
import { compact } from "../codec/binary/CompactCodec.ts"

const mebibyte = 2 ** 20

/** `sendItems` sends a part of a streamed result, and waits until the node asks for more. */
export const makeEncodedHandler = (
  service: Service.Any,
  registration: Rpc.Handler<string>,
  sendItems: (bytes: Uint8Array) => Effect.Effect<void>,
  bytesMax = Infinity
): ((body: Body) => Effect.Effect<Outcome>) => {
  const { failure, output, success } = checkedCodecsOf(service)
  const decodePayload = makePayloadDecoder(service)
  const parts = Parts.of(service)
  const invoke = makeInvoke(service, withoutWrappers(service, registration))
  const checkLoss = makeLossCheck(parts.success)
  const checkErrorLoss = makeLossCheck(parts.error)
  const itemsSchema = Schema.Array(parts.output ?? Schema.Never)
  const checkItemLoss = makeLossCheck(itemsSchema)
  const encode = encoderWithin(parts.success, success, bytesMax)
  const encodeError = encoderWithin(parts.error, failure, bytesMax)
  const encodeItems = output && encoderWithin(itemsSchema, output, bytesMax)
  const orViolation = (schema: "success" | "error", value: unknown) =>
    Effect.catch((issue: unknown) => Effect.die(toSchemaViolation(service, schema, value)(issue)))

  const withinLimit = (bytes: ArrayLike<number>) => {
    if (bytes.length <= bytesMax) return bytes as Uint8Array
    const reason = `its result has ${Math.ceil(bytes.length / mebibyte)} MiB or more, and the resultLimit of its threads is ${Math.floor(bytesMax / mebibyte)} MiB; stream the result in small parts, or raise that option`
    throw Object.defineProperty(new RangeError(reason), shownToCaller, { value: reason })
  }

  const sendParts = (items: ReadonlyArray<unknown>, itemsMax: number): Effect.Effect<unknown> =>
    Effect.forEach(Arr.chunksOf(items, itemsMax), (part) =>
      Effect.andThen(checkItemLoss(part), encodeItems!(part)).pipe(
        orViolation("success", part[0]),
        Effect.flatMap((bytes) =>
          bytes.length > bytesMax && part.length > 1
            ? sendParts(part, 1)
            : sendItems(withinLimit(bytes))
        )
      )
    )
  const sendAll = (result: unknown, { itemsMax }: NonNullable<typeof output>) =>
    Stream.runForEachArray(streamOf(service, result), (chunk) => sendParts(chunk, itemsMax))

  const run = Effect.fnUntraced(function* (body: Body) {
    const result = yield* invoke(yield* decodePayload(body), yield* CurrentRequest)
    if (output !== undefined) return yield* sendAll(result, output)
    return Deferred.isDeferred(result) ? yield* Deferred.await(result) : result
  }, Effect.scoped)

  return (body) =>
    Effect.matchEffect(withoutSlip(service, "the handler", run(body)), {
      onSuccess: (value) =>
        Effect.andThen(checkLoss(value), encode(value)).pipe(
          orViolation("success", value),
          Effect.map((bytes): Outcome => ({ _tag: "Succeeded", bytes: withinLimit(bytes) }))
        ),
      onFailure: (error) =>
        Effect.andThen(checkErrorLoss(error), encodeError(error)).pipe(
          orViolation("error", error),
          Effect.map((bytes): Outcome => ({ _tag: "Failed", bytes: withinLimit(bytes) }))
        )
    })
}

/** A call always holds its thread, and can always be stopped, so neither wrapper could keep its promise (OP3). */
const withoutWrappers = (
  { _tag }: Service.Any,
  registration: Rpc.Handler<string>
): Rpc.Handler<string> => ({
  ...registration,
  handler: (payload, options) => {
    const result = registration.handler(payload, options)
    if (!Rpc.isWrapper(Object(result))) return result
    throw new TypeError(
      `the handler of ${_tag} runs on a thread, and cannot return Rpc.fork or Rpc.uninterruptible`
    )
  }
})

/**
 * Finds a result too large before it is encoded: its strings may be shared, but their encoding is a copy (TH17).
 *
 * Gives the bytes, or only a lower bound of their length if that exceeds `bytesMax`.
 */
const encoderWithin = <A>(
  schema: Schema.Top,
  { encode }: { readonly encode: (value: A) => Effect.Effect<Uint8Array, Schema.SchemaError> },
  bytesMax: number
) => {
  // The other encoding may write a repeated string once.
  const isCompact = compact(schema) !== undefined
  const measure = (value: unknown) => bytesAtLeast(value, isCompact ? undefined : new Set())
  return Effect.fnUntraced(function* (
    value: A
  ): Effect.fn.Return<ArrayLike<number>, Schema.SchemaError> {
    if (measure(value) <= bytesMax) return yield* encode(value)
    // The schema may drop or shrink parts of the value.
    const length = measure(
      yield* Schema.encodeEffect(schema as Schema.Codec<unknown, unknown>)(value)
    )
    return length > bytesMax && length < Infinity ? { length } : yield* encode(value)
  })
}

/** A shorter string may be a literal, which takes no space. */
const [stringLengthMin, depthMax] = [256, 64]

/** Counts bytes and long strings. Returns `Infinity` for a value that may be cyclic. */
const bytesAtLeast = (value: unknown, seen: Set<string> | undefined, depth = 0): number => {
  if (typeof value === "string")
    return value.length < stringLengthMin || (seen && seen.size === seen.add(value).size)
      ? 0
      : value.length
  if (!Predicate.isObjectOrArray(value)) return 0
  if (ArrayBuffer.isView(value)) return value.byteLength
  if (depth > depthMax) return Infinity
  let bytes = 0
  for (const member of Array.isArray(value) ? value : Object.values(value))
    if ((bytes += bytesAtLeast(member, seen, depth + 1)) === Infinity) break
  return bytes
}
