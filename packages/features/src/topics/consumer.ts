/// <reference lib="es2024.string" />
/**
 * Runs a consumer on one node: registers it, stands by while another node holds it, and otherwise handles its events
 * in rounds (`round.ts`). `pure/Consumer.ts` has the rules.
 *
 * Every step begins from this node's replica, and every write is guarded. So a write that fails, or whose outcome is
 * unknown, needs no handling: the next step sees what became of it.
 */
import * as Cause from "effect/Cause"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type * as Latch from "effect/Latch"
import * as Random from "effect/Random"
import * as Result from "effect/Result"
import { mutationsMax } from "@distri/store/command/Limits"
import * as Tree from "@distri/store/tree/Tree"
import * as WriteHold from "@distri/database/node/replica/writeHold"
import type { Halt } from "@distri/rpc/base/Halt"
import { jsonText } from "@distri/rpc/codec/json/jsonText"
import { isDatabaseFull, logFull } from "@distri/rpc/request/databaseFull"
import { keepDefect } from "@distri/rpc/request/FailureSink"
import { Redirect } from "@distri/rpc/request/RequestContext"
import * as HotKeys from "@distri/functions/mutations/hotKeys"
import * as Rules from "./pure/Consumer.ts"
import * as Round from "./round.ts"
import {
  allConsumers,
  consumers,
  getConsumer,
  nextEvents,
  oldestEvents,
  type StoredConsumer,
  updateConsumer
} from "./storage.ts"

interface Runner extends Round.Runner {
  /** Whether this node runs that consumer. */
  readonly hasConsumer: (topic: string, name: string) => boolean
}

interface Local extends Runner {
  readonly id: string
  /** Opens when the topic has new events, or the node stops. */
  readonly wake: Latch.Latch
  readonly hotKeys: HotKeys.HotKeys
  isStopping: boolean
  /** The most events of the next round. After a refusal it is 1, which finds the event that has caused it. */
  roundSize: number
}

/** How often a node that stands by looks at its replica, and how long one waits after a fault of the cloud. */
const pollMs = 250
/** How long the start of the layer waits for the registration, and its end for the running round. */
const startTimeout = "5 seconds"
const stopTimeout = "3 seconds"
/** How much later the layers of a node's other consumers may start. */
const siblingsTimeout = "1 second"
const releaseTimeoutMs = 1000
/** A single event that is refused this often in a row has failed. Fewer times, another write may be the cause. */
const refusalsMax = 3
/** So many faults of the cloud in a row take at least 5 s, and are logged; then again after about five minutes. */
const lastingFaults = 20
const faultsPerWarning = 1200

export const start = Effect.fnUntraced(function* (
  runner: Runner,
  wake: Latch.Latch,
  guard: Halt["Service"]["guard"]
) {
  const { host, name, topic } = runner
  const hotKeys = yield* HotKeys.make(host, host.elapsedMs, host.newId, "consumer")
  const id = `${topic}/${name}`
  const local: Local = { ...runner, id, wake, hotKeys, isStopping: false, roundSize: mutationsMax }
  const registered = yield* Deferred.make<void>()
  const fiber = yield* Effect.forkScoped(guard(run(local, registered)))
  yield* Effect.addFinalizer(() => stop(local, fiber))
  if (WriteHold.isHeld(host)) return
  yield* Effect.timeoutOption(Deferred.await(registered), startTimeout)
})

const run = Effect.fnUntraced(function* (local: Local, registered: Deferred.Deferred<void>) {
  const { host, wake } = local
  while (!local.isStopping) {
    wake.closeUnsafe()
    if (WriteHold.isHeld(host)) {
      yield* Effect.sleep(pollMs)
      continue
    }
    const consumer = getConsumer(host.current(), local.id)
    if (consumer === undefined) {
      const refusal = yield* attempt(register(local))
      if (typeof refusal !== "string") continue
      // The layer may have stopped waiting.
      yield* Effect.logError(refusal)
      return void (yield* Deferred.die(registered, new Error(refusal)))
    }
    yield* Deferred.succeed(registered, undefined)
    if (consumer.holder !== host.node) yield* standBy(local, consumer)
    else if (!(yield* hasEvents(local, consumer))) yield* awaitEvents(wake)
    else yield* attempt(Effect.raceFirst(work(local), renewLease(local)))
  }
})

/** The latch opens in the fiber that applies the log, which must not run a handler. */
const awaitEvents = (wake: Latch.Latch) => Effect.andThen(wake.await, Effect.yieldNow)

const attempt = <A, E>(effect: Effect.Effect<A, E>) =>
  effect.pipe(Effect.catch(() => Effect.sleep(pollMs)))

/** Waits while an engine cannot tell. */
const hasEvents = ({ host }: Local, consumer: StoredConsumer): Effect.Effect<boolean> =>
  Effect.suspend(() => {
    const state = host.current()
    return host.run(() => nextEvents(state, consumer, 1))
  }).pipe(
    Effect.map((events) => events.length > 0),
    Effect.tapError(() => Effect.sleep(pollMs)),
    Effect.eventually
  )

/** A consumer that this node lacks, and of which `local` may be a new name (EV9). */
const findPredecessor = Effect.fnUntraced(function* ({ hasConsumer, host, topic }: Local) {
  const state = yield* host.latest
  const others = allConsumers(state).filter(
    (each) => each.topic === topic && !hasConsumer(topic, each.name)
  )
  if (others.length === 0) return undefined
  const oldestMs = (yield* host.run(() => oldestEvents(state))).get(topic)
  return others.find((each) => Rules.couldBeRepeated(each, oldestMs))
})

/** Returns the reason if the consumer must not run. */
const register = Effect.fnUntraced(function* (local: Local) {
  const { from, host, id, name, topic } = local
  if (from === undefined && (yield* findPredecessor(local)) !== undefined) {
    const other = yield* Effect.delay(findPredecessor(local), siblingsTimeout)
    if (other !== undefined && getConsumer(host.current(), id) === undefined)
      return `the consumer ${id} is new, and this node lacks ${other._id}. If you have renamed it, restore the name "${other.name}", or it would apply events twice, also after "distri consumers forget". To change the name, run both consumers, and divide the events between them by their time. If it is another consumer, write consume("${name}", handler, { from: "oldest" })`
  }
  if (Tree.get(host.current().collections, consumers) === undefined)
    return void (yield* host.write({ _tag: "CreateCollection", collection: consumers }))
  const document = {
    _id: id,
    topic,
    name,
    position: { ...Rules.start },
    handled: 0,
    holder: host.node,
    seenMs: host.nowMs(),
    failure: null,
    isForgotten: false
  } satisfies Rules.Consumer
  return void (yield* host.write({ _tag: "AddDocument", collection: consumers, document }))
})

/** Ends when the consumer has changed, or this node has tried to claim it. */
const standBy = Effect.fnUntraced(function* (local: Local, consumer: StoredConsumer) {
  const { host, id } = local
  const jitter = yield* Random.next
  let sinceMs: number | undefined
  while (!local.isStopping && getConsumer(host.current(), id)?.rev === consumer.rev) {
    const afterMs = Rules.claimAfterMs(consumer, yield* hasEvents(local, consumer), jitter)
    sinceMs = afterMs === Infinity ? undefined : (sinceMs ?? host.elapsedMs())
    const leftMs = sinceMs === undefined ? Infinity : sinceMs + afterMs - host.elapsedMs()
    if (leftMs <= 0) return yield* attempt(claim(local, consumer))
    yield* Effect.sleep(Math.min(Math.ceil(leftMs), pollMs))
  }
})

const claim = Effect.fnUntraced(function* ({ host, id }: Local, consumer: StoredConsumer) {
  const held = { holder: host.node, seenMs: host.nowMs(), isForgotten: false }
  yield* host.write(updateConsumer(id, { ifRev: consumer.rev }, held))
  if (consumer.isForgotten)
    yield* Effect.logWarning(
      `the consumer ${id} was forgotten, and runs again; it misses the events that were deleted meanwhile`
    )
})

/** Fails, and so interrupts the handler, before another node may claim the consumer. */
const renewLease = ({ host, id }: Local) =>
  Effect.suspend(() =>
    host.write(updateConsumer(id, { if: { holder: host.node } }, { seenMs: host.nowMs() }))
  ).pipe(Effect.timeout(Rules.renewWithinMs), Effect.delay(Rules.renewEveryMs), Effect.forever)

/** Runs rounds while this node holds the consumer and events wait. */
const work = Effect.fnUntraced(function* (local: Local) {
  const { host, hotKeys, id } = local
  let turn = hotKeys.newTurn()
  const place: Round.Place = {
    mustYield: (tx) => hotKeys.mustYield(turn, tx),
    yieldTo: (writers) => hotKeys.yieldTo(turn, writers)
  }
  let refusals = 0
  let faults = 0
  yield* Effect.addFinalizer(() => turn.release)
  while (!local.isStopping && !WriteHold.isHeld(host)) {
    // Fails while the replica is damaged.
    const state = yield* host.stateFor({ consistency: "local" })
    const consumer = getConsumer(state, id)
    if (consumer?.holder !== host.node) return
    const events = yield* host.run(() => nextEvents(state, consumer, local.roundSize))
    if (events.length === 0) return
    host.hurry()
    const startMs = host.elapsedMs()
    const outcome = yield* Round.run(local, place, state, consumer, events)
    const roundMs = host.elapsedMs() - startMs
    refusals = outcome._tag === "Refused" && events.length === 1 ? refusals + 1 : 0
    faults = outcome._tag === "Interrupted" ? faults + 1 : 0
    switch (outcome._tag) {
      case "Advanced":
        local.roundSize = Math.min(2 * local.roundSize, mutationsMax)
        yield* turn.release
        turn = hotKeys.newTurn()
        break
      case "Conflicted":
        yield* turn.take(yield* hotKeys.afterConflict(turn, outcome.attempt), roundMs)
        yield* host.latest
        break
      case "Refused":
        local.roundSize = 1
        if (refusals < refusalsMax) break
        return yield* recordFailure(local, events[0]!, consumer.handled, Cause.fail(outcome.error))
      case "Interrupted":
        if (faults % faultsPerWarning === lastingFaults)
          yield* Effect.logWarning(
            `the consumer ${id} cannot commit the event ${events[0]!.id}, and retries it while later events wait: ${outcome.reason}`
          )
        yield* Effect.andThen(Effect.sleep(pollMs), host.latest)
        break
      case "Failed":
        return yield* recordFailure(local, outcome.event, outcome.handled, outcome.cause)
    }
  }
}, Effect.scoped)

/** Frees the consumer, so that any node may retry the event after the backoff. */
const recordFailure = Effect.fnUntraced(function* (
  { host, id, schema }: Local,
  { id: event, json }: { readonly id: string; readonly json: string },
  handled: number,
  cause: Cause.Cause<unknown>
) {
  const count = (getConsumer(host.current(), id)?.failure?.count ?? 0) + 1
  const error = Cause.squash(cause)
  const isRedirect = error instanceof Redirect
  const reason = isRedirect ? `${host.node} is ${error.reason}` : describe(error)
  const message = reason.slice(0, 500).toWellFormed()
  const freed = { holder: null, failure: { count, message }, seenMs: host.nowMs() }
  yield* host.write(updateConsumer(id, { if: { holder: host.node, handled } }, freed))
  // A runner of `@distri/cluster` that starts or stops beside the consumer is no fault.
  if (isRedirect && count < lastingFailures) return
  if (isDatabaseFull(cause)) return yield* logFull(id, `the consumer ${id} waits`)
  // Nothing is wrong with the event, so nobody should be advised to skip it.
  if (isRedirect)
    return yield* Effect.logWarning(
      `the consumer ${id} waits at the event ${event}, because ${message}`
    )
  const line = `the consumer ${id} has failed on the event ${event} (attempt ${count}), and retries it while later events wait: ${message}. If that lasts, deploy a handler and a schema that accept the event, or run: distri consumers skip ${id} ${event}`
  // Decoded, so that the log can mask its secrets. The schema may be what has thrown.
  const payload = Result.getOrUndefined(
    Result.try(() => Result.getOrUndefined(jsonText(schema).decodeStored(json)))
  )
  keepDefect(line, { cause, service: id, payload, payloadJson: json })
  yield* (count < lastingFailures ? Effect.logWarning : Effect.logError)(line, cause)
})

/** From this attempt on, a failure is logged as an error. */
const lastingFailures = 5

const describe = (error: unknown) =>
  Cause.prettyErrors(Cause.fail(error))
    .map(({ message, name }) =>
      name === "Error" ? message : `${name}${message && `: ${message}`}`
    )
    .join()

/** Lets the running round end, and frees the consumer, so that another node need not wait for the lease. */
const stop = Effect.fnUntraced(function* (local: Local, fiber: Fiber.Fiber<void>) {
  const { host, id } = local
  local.isStopping = true
  yield* local.wake.open
  yield* Effect.timeoutOption(Fiber.await(fiber), stopTimeout)
  yield* Fiber.interrupt(fiber)
  if (getConsumer(host.current(), id)?.holder !== host.node) return
  const release = updateConsumer(id, { if: { holder: host.node } }, { holder: null })
  yield* Effect.ignore(host.write(release, releaseTimeoutMs))
})
