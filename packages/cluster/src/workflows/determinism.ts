/**
 * The services of a body, with which every replay takes the same path (WF122, WF123). The time is stored in the journal,
 * and random numbers follow from the run. The database, clients and secure random values hold the run.
 *
 * A time or a number is known by the last activity that its fiber has run, and by how many it has taken since. A branch
 * has no such position before its first activity, because branches do not begin in a fixed order.
 *
 * Steps and messages inherit these services. `inEngine` makes them behave as usual there.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { memoize } from "effect/Function"
import * as Random from "effect/Random"
import * as Record from "effect/Record"
import * as Stream from "effect/Stream"
import { Isolation } from "@distri/rpc/calls/isolation"
import type { AnyFiber } from "@distri/rpc/base/effectInternals"
import { OnHttpRequest } from "../storage/effectInternals.ts"
import { hashOf } from "../storage/envelopes.ts"
import type { Replay } from "./replay.ts"
import { record } from "./steps.ts"
import * as Store from "./store.ts"

const positions = new WeakMap<AnyFiber, string>()

/** `fiber` has got the result of the activity `step`. If an operator has that repeated, the position is a new one. */
export const advance = (fiber: AnyFiber, { _id, startedAt }: Store.Step): void =>
  void positions.set(fiber, `${_id}/${startedAt}`)

/** The `Isolation` of one execution of a body. */
class Execution {
  readonly kind = undefined
  readonly store: Store.Store
  readonly replay: Replay
  readonly #counts = new Map<string, number>()
  /** The times that the body has got, and the journal has not yet. */
  unstored = 0

  constructor(store: Store.Store, replay: Replay) {
    this.store = store
    this.replay = replay
  }

  refuse(what: string): Effect.Effect<never> | undefined {
    return this.replay.refuseRepeat(what, "move that into an activity")
  }

  /** Undefined if the fiber has no position. */
  nextKey(fiber: AnyFiber, kind: "time" | "random"): string | undefined {
    const position = positions.get(fiber)
    if (position === undefined) return undefined
    const count = this.#counts.get(kind + position) ?? 0
    this.#counts.set(kind + position, count + 1)
    return hashOf(kind, position, String(count))
  }
}

const executionOf = ({ context }: AnyFiber) => {
  const isolation = Context.get(context, Isolation)
  return isolation instanceof Execution ? isolation : undefined
}

/** Undefined in a compensation or a finalizer too, which get the real time and random numbers. */
const runningOf = (fiber: AnyFiber) => {
  const execution = executionOf(fiber)
  return execution?.replay.hasBodyEnded && !execution.replay.pass ? undefined : execution
}

/** For an execution of a body that begins in `fiber`. */
export const servicesOf = (store: Store.Store, replay: Replay, fiber: AnyFiber) => {
  positions.set(fiber, `${replay.run._id}/${replay.run.startedAt}`)
  const secure = Context.getOrUndefined(fiber.context, SecureRandom)
  const services = Context.make(Isolation, new Execution(store, replay)).pipe(
    Context.add(Clock.Clock, clockOf(fiber.getRef(Clock.Clock))),
    Context.add(Random.Random, randomOf(fiber.getRef(Random.Random))),
    Context.add(OnHttpRequest, refusingRequests(fiber.getRef(OnHttpRequest)))
  )
  return secure ? Context.add(services, SecureRandom, secureOf(secure)) : services
}

const usual = { kind: undefined }
const timeId = "time"

/** For a step, an offer or a message. It may depend on a time that the body has got, so that is stored first. */
export const inEngine = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) => {
    const execution = executionOf(fiber)
    if (execution === undefined) return effect
    const { underWay } = execution.replay
    const own = Effect.provideService(effect, Isolation, usual)
    return execution.unstored === 0
      ? own
      : Effect.andThen(underWay.during(underWay.awaitEnd(timeId)), own)
  })

export const streamInEngine = <A, E>(stream: Stream.Stream<A, E>): Stream.Stream<A, E> =>
  Stream.unwrap(
    inEngine(Effect.map(Isolation, (it) => Stream.provideService(stream, Isolation, it)))
  )

const inBranch = (what: string, success: string, execute: string) =>
  `a parallel branch of its body ${what} before its first activity, so a replay could get another value; do that before the branches start, or write Activity.make({ name, success: ${success}, execute: ${execute} })`

/** Returns at once, and stores the time meanwhile: an interruption must not come between a step and its compensation. */
const storedTime = (execution: Execution, fiber: AnyFiber, nowMs: number) => {
  const { replay, store } = execution
  const key = execution.nextKey(fiber, "time")
  if (key === undefined)
    return replay.refuse(inBranch("reads the time", "Schema.DateTimeUtc", "DateTime.now"))
  const _id = Store.stepId(replay.run._id, "x", key)
  const stored = replay.steps.get(_id)?.startedAt
  if (stored !== undefined || replay.pass !== undefined) return Effect.succeed(stored ?? nowMs)
  const step = { _id, kind: "text", name: "time", from: 0, startedAt: nowMs } as const
  execution.unstored++
  const write = record(store, replay, step).pipe(
    Effect.repeat({ until: (isStored) => isStored || replay.isHalted }),
    Effect.ensuring(Effect.sync(() => execution.unstored--)),
    Effect.provideService(Isolation, usual)
  )
  return Effect.as(replay.underWay.start({ id: timeId, isBlock: true }, write), nowMs)
}

const clockOf = memoize((clock: Clock.Clock): Clock.Clock => {
  const reading = <A>(real: Effect.Effect<A>, convert: (ms: number) => A) =>
    Effect.withFiber((fiber) => {
      const execution = runningOf(fiber)
      if (execution === undefined) return real
      return Effect.map(storedTime(execution, fiber, clock.currentTimeMillisUnsafe()), convert)
    })
  return {
    // Loggers, tracers and schedules use the unsafe methods.
    currentTimeMillisUnsafe: () => clock.currentTimeMillisUnsafe(),
    currentTimeNanosUnsafe: () => clock.currentTimeNanosUnsafe(),
    monotonicTimeNanosUnsafe: () => clock.monotonicTimeNanosUnsafe(),
    monotonicTimeNanos: clock.monotonicTimeNanos,
    currentTimeMillis: reading(clock.currentTimeMillis, (ms) => ms),
    currentTimeNanos: reading(clock.currentTimeNanos, (ms) => BigInt(Math.floor(ms)) * 1_000_000n),
    sleep: (duration) => clock.sleep(duration)
  }
})

/** Refuses from inside a synchronous callback. */
const throwAfter = (fiber: AnyFiber, refusal: Effect.Effect<never>): never => {
  Effect.runForkWith(fiber.context)(Effect.exit(refusal))
  throw new Error("this is refused in the body of a workflow; move it into an activity")
}

/** Below 1, with 52 bits. Undefined outside a body. */
const draw = () => {
  const fiber = Fiber.getCurrent()
  const execution = fiber && runningOf(fiber)
  if (fiber === undefined || execution === undefined) return undefined
  const key = execution.nextKey(fiber, "random")
  if (key !== undefined) return Number.parseInt(key.slice(0, 13), 16) / 2 ** 52
  const mistake = inBranch("draws a random number", "Schema.Number", "Random.next")
  return throwAfter(fiber, execution.replay.refuse(mistake))
}

const randomOf = memoize((random: Random.Random): Random.Random => ({
  nextDoubleUnsafe: () => draw() ?? random.nextDoubleUnsafe(),
  nextIntUnsafe: () => {
    const drawn = draw()
    return drawn === undefined ? random.nextIntUnsafe() : (drawn - 0.5) * 2 ** 52
  }
}))

type OnRequest = (request: unknown) => boolean

const guardsOfDefault = new WeakSet<OnRequest>()

const refusingRequests = memoize((outer: OnRequest) => {
  const guard: OnRequest = (request) => {
    const fiber = Fiber.getCurrent()
    const refusal = fiber && executionOf(fiber)?.refuse("send an HTTP request")
    return refusal === undefined ? outer(request) : throwAfter(fiber!, refusal)
  }
  if (outer === Context.get(Context.empty(), OnHttpRequest)) guardsOfDefault.add(guard)
  return guard
})

/** For an activity. The guard would hide a `TracerDisabledWhen` that only the layer of a client has. */
export const withoutHttpGuard = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.updateContext(effect, (context: Context.Context<R>) =>
    guardsOfDefault.has(Context.get(context, OnHttpRequest))
      ? (Context.omit(OnHttpRequest)(context) as Context.Context<R>)
      : context
  )

type Draw = Effect.Effect<unknown>

const secureOf = memoize((secure: SecureRandom["Service"]) => {
  const guard = (use: Draw): Draw =>
    Effect.withFiber((fiber) => runningOf(fiber)?.refuse("use SecureRandom") ?? use)
  const members = secure as unknown as Record<string, Draw | ((...args: Array<unknown>) => Draw)>
  return Record.map(members, (member) =>
    Effect.isEffect(member) ? guard(member) : (...args: Array<unknown>) => guard(member(...args))
  ) as unknown as SecureRandom["Service"]
})
