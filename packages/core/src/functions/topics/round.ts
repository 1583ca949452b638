/**
 * Handles the next events of a consumer, and commits them with one log entry.
 *
 * Each event is a mutation of its own, with the limits of one: it runs on the draft that the last has left, and its
 * final write moves the position. That write is guarded, so neither a node that has lost the consumer nor a second copy
 * of the entry commits (EV3). After an unknown outcome, the position therefore tells how to go on.
 */
import type * as Cause from "effect/Cause"
import type * as Context from "effect/Context"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import { isConflict } from "@distri/store/apply/conflicts"
import { type Draft, dryRun } from "@distri/store/apply/Draft"
import type { Mutation } from "@distri/store/command/Command"
import type { State } from "@distri/store/state/State"
import type { WriteError } from "../../database/protocol/DatabaseError.ts"
import { jsonText } from "../../rpc/codec/jsonText.ts"
import { background, Task } from "../../rpc/internal/task.ts"
import * as Verdict from "../../Verdict.ts"
import { isFault } from "../internal/isFault.ts"
import { storeDefaults } from "../corrections/missingDefaults.ts"
import { Transaction } from "../transaction/Transaction.ts"
import {
  addPrerequisites,
  canCommit,
  grows,
  isLarge,
  toCommit,
  writesTime
} from "../transaction/batch.ts"
import * as Limits from "../internal/limits.ts"
import type { Meter } from "../internal/meter.ts"
import { ownRun } from "../run/ownRun.ts"
import type { Consumer } from "../pure/Consumer.ts"
import type { Host } from "../Host.ts"
import { type Event, positionOf, updateConsumer } from "./storage.ts"
import type { Definition } from "../Topics.ts"

/** A consumer on this node. `context`: the services of its layer. */
export interface Runner extends Definition {
  readonly host: Host
  readonly context: Context.Context<never>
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

export const run = Effect.fnUntraced(function* (
  runner: Runner,
  state: State,
  consumer: Consumer,
  events: ReadonlyArray<Event>
): Effect.fn.Return<Outcome> {
  const { host } = runner
  const endMs = host.elapsedMs() + roundMaxMs
  const done: Array<Handled> = []
  let draft = dryRun(state, host.nowMs())
  for (const event of events) {
    const startMs = host.elapsedMs()
    const { tx, exit } = yield* handle(runner, draft, event)
    if (Exit.isSuccess(exit)) tx.meter.note(Limits.consumerMs, host.elapsedMs() - startMs)
    if (tx.isAbandoned)
      return { _tag: "Interrupted", reason: "the engine cannot load its documents" }
    const incomplete = tx.missingDefaults(exit)
    if (incomplete && done.length > 0) break
    const storing = incomplete && storeDefaults(host.documents, incomplete)
    if (storing && (yield* Effect.orElseSucceed(storing, () => false))) return advanced
    const handled = consumer.handled + done.length
    if (Exit.isFailure(exit) || !canCommit(tx)) {
      const before = done.length === 0 ? advanced : yield* commit(host, state, done)
      if (before._tag !== "Advanced") return before
      return Exit.isFailure(exit)
        ? { _tag: "Failed", event, handled, cause: exit.cause }
        : yield* Effect.match(addPrerequisites(tx, host.documents), {
            onSuccess: () => advanced,
            onFailure: (error) => afterError(error, tx.meter)
          })
    }
    done.push({ tx, mutation: toMutation(host, consumer, handled, event, tx) })
    draft = tx.draft
    const isFull = host.elapsedMs() >= endMs || draft.state.bytes - state.bytes >= roundMaxBytes
    // The next handler must not read a time that the log will replace with its own.
    if (isFull || isLarge(tx) || writesTime(tx.writes) || state.language < 3) break
  }
  return yield* commit(host, state, done)
})

const advanced: Outcome = { _tag: "Advanced" }

interface Handled {
  readonly tx: Transaction
  readonly mutation: Mutation
}

const handle = (runner: Runner, draft: Draft, event: Event) => {
  const { context, handler, host, name, schema, topic } = runner
  const handling = Effect.suspend(() => {
    const value = jsonText(schema).decodeStored(event.json)
    return Result.isSuccess(value)
      ? handler(value.success, { id: event.id, time: DateTime.makeUnsafe(event.atMs) })
      : Effect.fail(new Error(`the schema of this node cannot read the event: ${value.failure}`))
  })
  let tx: Transaction
  const task = new Task(background, `the consumer ${topic}/${name}`)
  const running = ownRun({ host, name: task.service, task, mayHaveEffects: true }, (own) => {
    tx = new Transaction(own, draft, { random: host.random })
    return tx.provide(handling, context)
  })
  return host.timeshare.within(task, running).pipe(
    Effect.flatMap((result) => {
      const slip = Verdict.slipOf(result)
      return slip ? Effect.die(Verdict.errorOf(`the consumer ${name}`, slip)) : Effect.void
    }),
    Effect.timeoutOrElse({ duration: handlerTimeout, orElse: tookTooLong }),
    Effect.exit,
    Effect.map((exit) => ({ tx, exit: tx.end(exit) }))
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
  tx: Transaction
): Mutation => {
  const { batch, ...size } = toCommit(tx)
  const advance = updateConsumer(
    id,
    { if: { holder: host.node, handled } },
    { position: positionOf(event), handled: handled + 1, failure: null, seenMs: host.nowMs() }
  )
  return {
    // No key of a call begins like this (`internal/outcomes.ts`). Each event replaces the last one's result.
    key: `@${id}`,
    seq: handled + 1,
    fingerprint: 0,
    batch: { ...batch, operations: [...batch.operations, advance] },
    outcome: "",
    ...size
  }
}

const commit = (host: Host, { language }: State, done: ReadonlyArray<Handled>) => {
  const mutations = done.map(({ mutation }) => mutation)
  const { meter } = done.at(-1)!.tx
  const conflicted = (at: number): Outcome => ({ _tag: "Conflicted", attempt: done[at]!.tx })
  const committing = host.commit({
    operation: language < 3 ? mutations[0]!.batch : { _tag: "CommitMutations", mutations },
    sender: { _tag: "System" },
    id: host.newId(),
    grows: done.some(({ tx }) => grows(tx)),
    timeoutMs: commitTimeoutMs,
    // All but the last event have less than `roundMaxBytes`.
    onEncoded: (bytes) =>
      meter.note(Limits.commitBytes, bytes - (done.length > 1 ? roundMaxBytes : 0))
  })
  return Effect.match(committing, {
    onSuccess: ({ matched }) =>
      language < 3 || matched === done.length ? advanced : conflicted(matched),
    onFailure: (error) => (isConflict(error) ? conflicted(0) : afterError(error, meter))
  })
}

const afterError = (error: WriteError, { name }: Meter): Outcome =>
  isFault(error)
    ? { _tag: "Interrupted", reason: error.message }
    : { _tag: "Refused", error: Limits.withCure(name, error) }
