/**
 * Handles the next events of a consumer, and commits them with one log entry.
 *
 * Each event is a mutation of its own, with the limits of one: it runs on the draft that the last has left, and its
 * final write moves the position. That write is guarded, so neither a node that has lost the consumer nor a second copy
 * of the entry commits (EV3). After an unknown outcome, the position therefore tells how to go on.
 *
 * On the leader, the events join the serial order instead, until a handler pauses. They are always committed events.
 */
import type * as Cause from "effect/Cause"
import type * as Context from "effect/Context"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import { applyOperation } from "@distri/store/apply/apply"
import { isConflict } from "@distri/store/apply/conflicts"
import { type Draft, dryRun } from "@distri/store/apply/Draft"
import type { Mutation } from "@distri/store/command/Command"
import type { State } from "@distri/store/state/State"
import * as Work from "@distri/store/Work"
import type { Slot } from "@distri/database/node/replica/speculation"
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import { jsonText } from "@distri/rpc/codec/json/jsonText"
import { emptyPayloadIssue, unknownFieldIssue } from "@distri/rpc/service/strictJson"
import { background, Task } from "@distri/rpc/admission/task"
import * as Verdict from "@distri/rpc/base/Verdict"
import { isFault } from "@distri/functions/protocol/isFault"
import { storeDefaults } from "@distri/functions/upgrades/missingDefaults"
import type { Ran } from "@distri/functions/mutations/call"
import { copyOf } from "@distri/functions/transaction/apply"
import { Transaction } from "@distri/functions/transaction/Transaction"
import {
  createMissingCollections,
  canAppend,
  canCommit,
  grows,
  isLarge,
  type Recorded,
  toCommit,
  toSerialCommit,
  withoutReads,
  writesTime
} from "@distri/functions/transaction/batch"
import * as Limits from "@distri/functions/limits"
import type { Meter } from "@distri/functions/meter"
import { ownRun } from "@distri/functions/run/ownRun"
import type { Consumer } from "./pure/Consumer.ts"
import type { Host } from "@distri/functions/Host"
import { type Event, getConsumer, positionOf, updateConsumer } from "./storage.ts"
import type { Definition } from "@distri/functions/Topics"

/** A consumer on this node. `context`: the services of its layer. */
export interface Runner extends Definition {
  readonly host: Host
  readonly context: Context.Context<never>
  /** Whether its last run ended without a pause of its own. A handler that waits for effects gets only committed states. */
  mayRunSerially?: boolean
}

/** The consumer's place in the queue for reserved keys (`functions/mutations/hotKeys.ts`). */
export interface Place {
  readonly mustYield: (tx: Transaction) => boolean
  readonly yieldTo: (writers: ReadonlyArray<Transaction>) => Effect.Effect<void>
}

export type Outcome =
  /** At least one event has committed, or the cloud has got what the next one needs. */
  | { readonly _tag: "Advanced" }
  /** What `attempt` has read has changed. */
  | { readonly _tag: "Conflicted"; readonly attempt: Transaction }
  /** Nothing has committed. Fewer events, or a later version, may. */
  | { readonly _tag: "Refused"; readonly error: Error }
  /** The cloud has a fault, and the outcome may be unknown. */
  | { readonly _tag: "Interrupted"; readonly reason: string }
  /** All before `event` have committed. `handled` counts the consumer's events up to there. */
  | {
      readonly _tag: "Failed"
      readonly event: Event
      readonly handled: number
      readonly cause: Cause.Cause<unknown>
    }

/** After this long a round takes no more events. So the event loop runs, and few slow effects are repeated. */
const roundMaxMs = 20
/** Below the size of a log entry, as far as the growth of the database tells. */
const roundMaxBytes = 256 * 1024
const handlerTimeout = "1 minute"
const commitTimeoutMs = 5000

/** `state` is committed, and has `consumer` and `events`. */
export const run = Effect.fnUntraced(function* (
  runner: Runner,
  place: Place,
  state: State,
  consumer: Consumer,
  events: ReadonlyArray<Event>
): Effect.fn.Return<Outcome> {
  const { host } = runner
  const endMs = host.elapsedMs() + roundMaxMs
  let committing: Effect.Effect<boolean> | undefined
  for (const [at, event] of events.entries()) {
    if (!runner.mayRunSerially || host.isFollower?.() !== false) break
    // A handler that began in a used-up time slice would pause at its first search.
    yield* host.timeshare.enqueue(taskOf(runner), /* mayRest */ false)
    const current = { ...consumer, handled: consumer.handled + at }
    const slot = takeSlot(host, current)
    if (slot === undefined) break
    const ran = yield* handle(runner, slot.draft, event, /* hasSlot */ true)
    committing = place.mustYield(ran.tx)
      ? undefined
      : appendSerially(host, slot, current, event, ran)
    if (committing === undefined)
      return (yield* slot.awaitCommitted())
        ? yield* runOptimistic(runner, place, slot.before, current, events.slice(at), ran)
        : lostEntry(runner)
    if (host.elapsedMs() >= endMs) break
  }
  if (committing === undefined) return yield* runOptimistic(runner, place, state, consumer, events)
  return (yield* committing) ? advanced : lostEntry(runner)
})

/** Undefined if an uncommitted entry moves the consumer, or if one that should have moved it was lost. */
const takeSlot = (host: Host, { _id: id, handled }: Consumer) => {
  const slot = host.takeSlot()
  const latest = slot && getConsumer(slot.draft.state, id)
  return latest?.holder === host.node && latest.handled === handled ? slot : undefined
}

const appendSerially = (host: Host, slot: Slot, consumer: Consumer, event: Event, ran: Ran) => {
  const { exit, tx } = ran
  if (Exit.isFailure(exit) || tx.missingDefaults(exit) || !canAppend(tx)) return undefined
  const mutation = toMutation(host, consumer, consumer.handled, event, withoutReads(tx))
  const moved = copyOf(tx.draft)
  const result = Work.finish(applyOperation(moved, mutation.batch.operations.at(-1)!))
  if (result._tag !== "Written") return undefined
  const writes = { ...moved, changes: [...tx.changes, ...moved.changes] }
  return slot.append({ ...toSerialCommit([mutation], tx), writes })
}

const lostEntry = (runner: Runner): Outcome => {
  runner.mayRunSerially = false
  return { _tag: "Interrupted", reason: "the leader has not committed its last entry" }
}

/** `first` is the run of the first event, if it has begun serially. */
const runOptimistic = Effect.fnUntraced(function* (
  runner: Runner,
  place: Place,
  state: State,
  consumer: Consumer,
  events: ReadonlyArray<Event>,
  first?: Ran
): Effect.fn.Return<Outcome> {
  const { host } = runner
  const endMs = host.elapsedMs() + roundMaxMs
  const done: Array<Handled> = []
  const commitInTurn = () => {
    const writers = done.map(({ tx }) => tx)
    const waiting = writers.some(place.mustYield) ? place.yieldTo(writers) : Effect.void
    return Effect.flatMapEager(waiting, () => commit(host, done))
  }
  let draft = dryRun(state, host.nowMs())
  for (const event of events) {
    const { tx, exit } = first && done.length === 0 ? first : yield* handle(runner, draft, event)
    if (tx.isAbandoned)
      return { _tag: "Interrupted", reason: "the engine cannot load its documents" }
    const incomplete = tx.missingDefaults(exit)
    if (incomplete && done.length > 0) break
    const storing = incomplete && storeDefaults(host.documents, incomplete)
    if (storing && (yield* Effect.orElseSucceed(storing, () => false))) return advanced
    const handled = consumer.handled + done.length
    if (Exit.isFailure(exit) || !canCommit(tx)) {
      const before = done.length === 0 ? advanced : yield* commitInTurn()
      if (before._tag !== "Advanced") return before
      return Exit.isFailure(exit)
        ? { _tag: "Failed", event, handled, cause: exit.cause }
        : yield* Effect.match(createMissingCollections(tx, host.documents), {
            onSuccess: () => advanced,
            onFailure: (error) => afterError(error, tx.meter)
          })
    }
    done.push({ tx, mutation: toMutation(host, consumer, handled, event, tx) })
    draft = tx.draft
    const isFull = host.elapsedMs() >= endMs || draft.state.bytes - state.bytes >= roundMaxBytes
    // The next handler must not read a time that the log will replace with its own.
    if (isFull || isLarge(tx) || writesTime(tx.writes)) break
  }
  return yield* commitInTurn()
})

const advanced: Outcome = { _tag: "Advanced" }

interface Handled {
  readonly tx: Transaction
  readonly mutation: Mutation
}

const taskOf = ({ name, topic }: Runner) => new Task(background, `the consumer ${topic}/${name}`)

const handle = (
  runner: Runner,
  draft: Draft,
  event: Event,
  hasSlot = false
): Effect.Effect<Ran> => {
  const { context, handler, host, name, schema } = runner
  const startMs = host.elapsedMs()
  const handling = Effect.suspend(() => {
    const value = jsonText(schema)
      .decodeStored(event.json)
      .pipe(
        Result.flatMap((decoded) => {
          const json: unknown = JSON.parse(event.json)
          const issue =
            emptyPayloadIssue(schema.ast, json) ?? unknownFieldIssue(schema.ast, json, decoded)
          return issue ? Result.fail(issue) : Result.succeed(decoded)
        })
      )
    return Result.isSuccess(value)
      ? handler(value.success, { id: event.id, time: DateTime.makeUnsafe(event.atMs) })
      : Effect.fail(new Error(`the schema of this node cannot read the event: ${value.failure}`))
  })
  let tx: Transaction
  const task = taskOf(runner)
  const running = ownRun(
    { host, name: task.service, task, mayHaveEffects: true, hasSlot },
    (own) => {
      tx = new Transaction(own, draft, { random: host.random, hasSlot })
      return tx.provide(handling, context)
    }
  )
  return host.timeshare.within(task, running).pipe(
    Effect.flatMap((result) => {
      const slip = Verdict.slipOf(result)
      return slip ? Effect.die(Verdict.errorOf(`the consumer ${name}`, slip)) : Effect.void
    }),
    Effect.timeoutOrElse({ duration: handlerTimeout, orElse: tookTooLong }),
    Effect.exit,
    Effect.map((ownExit) => {
      const exit = tx.end(ownExit)
      if (Exit.isSuccess(exit)) tx.meter.note(Limits.consumerMs, host.elapsedMs() - startMs)
      runner.mayRunSerially = !tx.run.pausesItself
      return { tx, exit }
    })
  )
}

const tookTooLong = () =>
  Effect.fail(new Error(`the handler took over ${handlerTimeout}; offer a job for long work`))

/** `handled`: the number of events before this one. */
const toMutation = (
  host: Host,
  { _id: id }: Consumer,
  handled: number,
  event: Event,
  tx: Recorded
): Mutation => {
  const { batch, ...size } = toCommit(tx)
  const advance = updateConsumer(
    id,
    { if: { holder: host.node, handled } },
    { position: positionOf(event), handled: handled + 1, failure: null, seenMs: host.nowMs() }
  )
  return {
    // No key of a call begins like this (`functions/mutations/outcomes.ts`). Each event replaces the last one's result.
    key: `@${id}`,
    seq: handled + 1,
    fingerprint: 0,
    batch: { ...batch, operations: [...batch.operations, advance] },
    outcome: "",
    ...size
  }
}

const commit = (host: Host, done: ReadonlyArray<Handled>) => {
  const mutations = done.map(({ mutation }) => mutation)
  const { meter } = done.at(-1)!.tx
  const conflicted = (at: number): Outcome => ({ _tag: "Conflicted", attempt: done[at]!.tx })
  const committing = host.commit({
    operation: { _tag: "CommitMutations", mutations },
    sender: { _tag: "System" },
    id: host.newId(),
    grows: grows(...done.map(({ tx }) => tx)),
    timeoutMs: commitTimeoutMs,
    // All but the last event have less than `roundMaxBytes`.
    onEncoded: (bytes) =>
      meter.note(Limits.commitBytes, bytes - (done.length > 1 ? roundMaxBytes : 0))
  })
  return Effect.match(committing, {
    onSuccess: ({ matched }) => (matched === done.length ? advanced : conflicted(matched)),
    onFailure: (error) => (isConflict(error) ? conflicted(0) : afterError(error, meter))
  })
}

const afterError = (error: WriteError, { name }: Meter): Outcome =>
  isFault(error)
    ? { _tag: "Interrupted", reason: error.message }
    : { _tag: "Refused", error: Limits.withCure(name, error) }
