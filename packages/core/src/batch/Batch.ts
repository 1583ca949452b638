/**
 * Calls one service with many payloads, on the threads of all nodes.
 *
 * ```ts
 * const texts = yield* Batch.all(Parse, pdfs)
 * ```
 *
 * Each payload is a *task*. Tasks wait in the caller until a thread is free, and nodes may join and leave meanwhile.
 * A task whose node is lost runs on another node if the service's `repeat` allows it.
 */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Predicate from "effect/Predicate"
import * as Queue from "effect/Queue"
import type * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import * as Options from "@distri/rpc/base/Options"
import * as ServiceCodec from "@distri/rpc/wire/ServiceCodec"
import type * as Service from "@distri/rpc/service/Service"
import { makeRunTask } from "./runTask.ts"
import { makeSlots } from "./slots.ts"
import type { CallError } from "@distri/rpc/calls/CallError"
import { Client } from "../Client.ts"

/** @category models */
export interface BatchOptions {
  /** How long each task may run. Waiting for a thread does not count. Default 30 s, at most 10 min. */
  readonly timeout?: Duration.Input | undefined
  /** The maximum number of tasks in flight. Default: enough to keep all threads of the cloud busy. */
  readonly concurrency?: number | "unbounded" | undefined
}

/** A task that has ended. @category models */
export interface Task<S extends Service.Any> {
  /** The position of the payload, from 0. */
  readonly index: number
  readonly payload: Service.Payload<S>
  readonly result: Result.Result<Service.Success<S>, Service.Error<S> | CallError>
}

/** An array, a generator or a stream. It is read only as fast as threads become free. @category models */
export type Payloads<S extends Service.Any, E = never, R = never> =
  | Iterable<Service.Payload<S>>
  | Stream.Stream<Service.Payload<S>, E, R>

/** The ended tasks that may wait for the consumer, before they hold up further ones. */
const bufferSize = 16

/**
 * Emits each task when it ends, with its result or its error. Memory use does not grow with the number of tasks.
 * The stream itself fails only if `payloads` fails, or if no node can serve the service. When it ends early, the
 * running tasks are interrupted.
 *
 * @category constructors
 */
export const stream = <S extends Service.Any, E = never, R = never>(
  service: S,
  payloads: Payloads<S, E, R>,
  options?: BatchOptions
): Stream.Stream<Task<S>, E | CallError, R | Client> => {
  checkArguments(service, payloads, options)
  const source =
    Predicate.isIterable(payloads) && !Stream.isStream(payloads)
      ? Stream.fromIterable(payloads, { chunkSize: 1 })
      : (payloads as Stream.Stream<Service.Payload<S>, E, R>)
  const concurrency = typeof options?.concurrency === "number" ? options.concurrency : Infinity

  const run = Effect.fnUntraced(function* (emit: (task: Task<S>) => Effect.Effect<unknown>) {
    const client = yield* Client
    const slots = yield* makeSlots(client, service._tag, concurrency)
    const runTask = yield* makeRunTask(client, service, slots, options?.timeout)
    const running = yield* FiberSet.make<void, CallError>()
    const startAll = Stream.runForEach(Stream.zipWithIndex(source), ([payload, index]) =>
      Effect.flatMap(slots.take, (slot) =>
        FiberSet.run(
          running,
          runTask(payload, slot, (result) => emit({ index, payload, result } as Task<S>))
        )
      )
    )
    yield* Effect.raceFirst(
      FiberSet.join(running),
      Effect.andThen(startAll, FiberSet.awaitEmpty(running))
    )
  }, Effect.scoped)

  return Stream.callback<Task<S>, E | CallError, R | Client>(
    (ended) =>
      Queue.into(
        run((task) => Queue.offer(ended, task)),
        ended
      ),
    { bufferSize }
  )
}

/**
 * Returns the results in the order of the payloads. The first task that fails ends the batch with its error, and
 * interrupts the running tasks.
 *
 * @category constructors
 */
export const all = <S extends Service.Any, E = never, R = never>(
  service: S,
  payloads: Payloads<S, E, R>,
  options?: BatchOptions
): Effect.Effect<Array<Service.Success<S>>, E | Service.Error<S> | CallError, R | Client> =>
  Stream.runFoldEffect(
    stream(service, payloads, options),
    (): Array<Service.Success<S>> => [],
    (results, { index, result }) =>
      Effect.map(Effect.fromResult(result), (value) => {
        results[index] = value
        return results
      })
  )

const checkOptions = /* @__PURE__ */ Options.checker<BatchOptions>("a batch", {
  timeout: Options.duration,
  concurrency: (value) => value === "unbounded" || Options.positive(value)
})

const checkArguments = (service: Service.Any, payloads: unknown, options: unknown) => {
  checkOptions(options)
  if (ServiceCodec.of(service).streamKind !== undefined)
    throw new TypeError(
      `a batch cannot call ${service._tag}, which takes or returns a stream; use client.stream or client.upload`
    )
  const isList =
    typeof payloads === "object" && Predicate.isIterable(payloads) && !Effect.isEffect(payloads)
  if (!isList && !Stream.isStream(payloads))
    throw new TypeError(
      `a batch takes the payloads of ${service._tag} as an array, an iterable or a Stream; wrap an async generator in Stream.fromAsyncIterable`
    )
}
