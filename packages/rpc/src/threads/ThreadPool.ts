/**
 * Serves services from a pool of threads. Each service gets an ordinary handler, which borrows a thread and forwards
 * the call, so users, limits, middleware and statistics stay on the main thread.
 *
 * A node admits only as many calls as the pool has threads (`NodeThreads.ts`). A call therefore waits here only while
 * a thread starts.
 */
import * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Pool from "effect/Pool"
import * as Scope from "effect/Scope"
import * as Tracer from "effect/Tracer"
import * as Tracing from "../wire/Tracing.ts"
import { keepBody } from "./callInput.ts"
import { type Lender, makeForwardingHandler } from "./forwardingHandler.ts"
import { InProcessThread, startInProcessThread } from "./InProcessThread.ts"
import type { PoolInfo } from "./NodeThreads.ts"
import * as Runner from "./runner.ts"
import { type Spawn, Thread } from "./Thread.ts"

export interface PoolOptions {
  readonly threads: number
  readonly threadsMin: number
  readonly idleTimeout: Duration.Input
  /** How many threads fit into the memory. It runs once the first thread has loaded its data (TH17). */
  readonly countFitting?: Effect.Effect<number> | undefined
}

/** Is built once one thread is ready, so a module that cannot run there fails at startup (TH6). */
export const layer = (
  program: Runner.Program,
  spawn: Spawn,
  { countFitting, idleTimeout, threads, threadsMin }: PoolOptions
): Layer.Layer<never> =>
  Effect.gen(function* () {
    const context = yield* Effect.context<never>()
    const pool = yield* Pool.makeWithTTL({
      acquire: Thread.start(program, spawn),
      min: threadsMin,
      max: threads,
      timeToLive: idleTimeout
    })
    yield* Effect.scoped(Pool.get(pool))
    const fitting = countFitting === undefined ? threads : Math.max(threadsMin, yield* countFitting)
    const info: PoolInfo = { threads: Math.min(threads, fitting), replaced: 0 }
    if (fitting < threads)
      yield* Effect.logInfo(
        `the pool for ${Runner.namesOf(program)} uses ${fitting} of ${threads} cores, because more threads would not fit into half of the memory; add memory, or set the option threads`
      )

    const lender = makeLender(pool, info)
    const registrations = program.services.map((service) => {
      const handler = makeForwardingHandler(service, lender, context)
      return [service.key, { handler, context, pool: info, onBody: keepBody }] as const
    })
    return Context.makeUnsafe<never>(new Map(registrations))
  }).pipe(Layer.effectContext, Tracing.detach)

/** A thread that fails while idle is replaced only when it is needed, so that it cannot fail in a loop. */
const makeLender = (pool: Pool.Pool<Thread>, info: PoolInfo): Lender => {
  const replaceIfEnded = (thread: Thread) => {
    if (!thread.hasEnded) return Effect.void
    info.replaced++
    return Pool.invalidate(pool, thread)
  }
  const giveBack = (thread: Thread) => Effect.flatMap(thread.endCall, () => replaceIfEnded(thread))

  const use: Lender["use"] = (call) =>
    Pool.use(pool, (thread) =>
      Effect.onExit(thread.hasEnded ? Effect.succeedNone : Effect.asSome(call(thread)), () =>
        giveBack(thread)
      )
    ).pipe(
      Effect.flatMap((result) =>
        result._tag === "Some" ? Effect.succeed(result.value) : use(call)
      )
    )
  const borrow: Lender["borrow"] = Effect.gen(function* () {
    const lease = yield* Scope.fork(yield* Effect.scope)
    const thread = yield* Scope.provide(Pool.get(pool), lease)
    yield* Scope.addFinalizer(lease, giveBack(thread))
    return thread.hasEnded ? yield* Effect.andThen(Scope.close(lease, Exit.void), borrow) : thread
  })
  return { borrow, use }
}

/**
 * For tests and the simulator: runs the program on this thread. It inherits Effect's own services, such as the
 * clock, and nothing of the application, so a handler fails here as it would on a real thread (TH7).
 */
export const spawnInProcess =
  (program: Runner.Program): Spawn =>
  (listener) =>
    Effect.acquireRelease(
      Effect.map(Effect.context<never>(), ({ mapUnsafe }) => {
        const inherited = new Map(Array.from(mapUnsafe).filter(([key]) => isInherited(key)))
        inherited.set(InProcessThread.key, startInProcessThread(Runner.namesOf(program)))
        return Runner.start(program, Context.makeUnsafe(inherited), (message) =>
          listener.onMessage(message)
        )
      }),
      (post) => Effect.sync(() => post({ _tag: "Close" }))
    )

const isInherited = (key: string) => key.startsWith("effect/") && key !== Tracer.Tracer.key
