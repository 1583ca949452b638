/** Runs the handler of a service that receives or returns a stream. */
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Queue from "effect/Queue"
import * as Stream from "effect/Stream"
import type { Duplex, Encoder } from "../wire/Duplex.ts"
import * as Parts from "../codec/values/Parts.ts"
import { StreamFailure } from "./failStreamWhen.ts"
import * as Files from "../service/files.ts"
import type { Draining } from "../request/RpcError.ts"
import type * as Service from "../service/Service.ts"
import { PayloadCheck } from "./intercept.ts"
import { type BodyCodec, inputWithinBudget, WrappedRpcError } from "./serverCodecs.ts"

/** The node's end of a streaming call. */
export interface ServerStream {
  /** Tells the caller that the handler is starting, and returns the channel for the stream's items. */
  readonly open: Effect.Effect<Duplex<WrappedRpcError>>
  /** Waits until the node begins to drain. */
  readonly draining: Effect.Effect<Draining>
}

/** How long a stream may continue after a drain begins, so that short streams can finish. */
const drainGracePeriod = "1 second"
/** The handler pulls one item at a time, so that the caller learns exactly which items were processed. */
const inputChunkSize = 1

/**
 * Returns the handler's result. If the result is a stream, sends all its items instead. There is an `input`
 * only if the service receives a stream, and an `encoder` only if it returns one.
 */
export const run = Effect.fnUntraced(function* (
  service: Service.Any,
  { draining, open }: ServerStream,
  {
    input,
    output: encoder
  }: { readonly input: BodyCodec["input"]; readonly output: Encoder<never> | undefined },
  payloadWithoutStream: unknown,
  handle: (payload: unknown) => Effect.Effect<unknown, unknown>
) {
  const duplex = yield* open
  const decoder = input && (yield* inputWithinBudget(service, input))
  const ended = yield* Deferred.make<never, unknown>()
  // A broken input stream interrupts the handler, so that partial input never looks complete (SR4).
  const interruptHandler = (failure: WrappedRpcError) =>
    Effect.andThen(Deferred.fail(ended, failure), Effect.never)
  const orInterrupt = <A>(items: Stream.Stream<A, WrappedRpcError>) =>
    items.pipe(Stream.catch((error) => Stream.fromEffect(interruptHandler(error))))
  const items = decoder && checked(service, duplex.read(decoder, inputChunkSize))
  const payload = items
    ? withInput(service, payloadWithoutStream, items, orInterrupt)
    : payloadWithoutStream

  const runHandler = Effect.gen(function* () {
    const result = yield* Effect.provideService(handle(payload), StreamFailure, ended)
    if (encoder === undefined) return result
    return yield* duplex.write(
      streamOf(service, result),
      encoder,
      (error) => new WrappedRpcError(error)
    )
  })
  const failAfterDrain = Effect.gen(function* () {
    const failure = new WrappedRpcError(yield* Effect.tap(draining, Effect.sleep(drainGracePeriod)))
    if (decoder !== undefined) {
      // Interrupt the handler at its next read, so that the caller learns how many items were processed.
      duplex.abort(Effect.fail(failure))
      // A handler that also streams output might not read again, so it gets only one more grace period.
      yield* encoder === undefined ? Effect.never : Effect.sleep(drainGracePeriod)
    }
    return yield* Effect.fail(failure)
  })
  return yield* Effect.raceAllFirst([runHandler, failAfterDrain, Deferred.await(ended)])
})

/** In the context of the call, because the handler may read the items for another user. */
const checked = <A, E>(service: Service.Any, items: Stream.Stream<A, E>) => {
  const { context } = Fiber.getCurrent()!
  const check = Context.getOrUndefined(context, PayloadCheck)?.(service)
  if (check === undefined || Parts.of(service).file) return items
  return Stream.tap(items, (item) => Effect.setContext(check(item) ?? Effect.void, context))
}

/** The input stream is the whole payload, one of its fields, or the bytes of its file. */
const withInput = (
  service: Service.Any,
  fields: unknown,
  items: Stream.Stream<unknown, WrappedRpcError>,
  orInterrupt: <A>(items: Stream.Stream<A, WrappedRpcError>) => Stream.Stream<A>
) => {
  const { file, inputField } = Parts.of(service)
  if (file !== undefined) {
    const bytes = items as Stream.Stream<Uint8Array, WrappedRpcError>
    const limited = Files.limited(bytes, file, (error) => new WrappedRpcError(error))
    return Files.join(file, fields, orInterrupt(limited))
  }
  const input = orInterrupt(items)
  return inputField === undefined ? input : { ...(fields as {}), [inputField]: input }
}

/** As in Effect's `RpcServer`, a handler may return a stream or a queue. */
export const streamOf = (
  { _tag }: Service.Any,
  result: unknown
): Stream.Stream<unknown, unknown> => {
  if (Stream.isStream(result)) return result as Stream.Stream<unknown, unknown>
  if (Queue.isDequeue(result)) return Stream.fromQueue(result)
  throw new Error(
    `the handler of ${_tag} has to return a Stream: write Stream.fromIterable(...) around an array, or Stream.fromAsyncIterable(...) around an async generator`
  )
}
