/**
 * Runs the triggers of a transaction's writes (TG2 to TG5).
 *
 * Each published change joins a queue, which the write works off before it returns. That happens outside the write
 * lock, because triggers write too. Their changes join the same queue, so a trigger sees the changes of a document in
 * order. A second lock keeps the handler's concurrent writes from running triggers at the same time.
 *
 * **Gotchas**
 *
 * A write that fails may have published corrections, whose triggers are still due.
 */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { memoize } from "effect/Function"
import * as Semaphore from "effect/Semaphore"
import type { Stored } from "@distri/store/state/State"
import { date, equals } from "@distri/store/value/Compare"
import { copy } from "@distri/store/value/Copy"
import type { LogIndex } from "@distri/store/value/LogIndex"
import type { Fields } from "@distri/store/value/Value"
import type { Change } from "@distri/store/watch/Change"
import type { Any, Author } from "../../database/collection/Collection.ts"
import * as DocumentCodec from "../../database/collection/internal/documentCodec.ts"
import { findUnstableDefaults } from "../../database/collection/internal/upgrades/determinism.ts"
import { suppliedBy } from "../../database/collection/internal/upgrades/supplied.ts"
import { quote, recordedFor } from "../../database/node/internal/triggerRecords.ts"
import { describeTrigger, type Trigger } from "../../database/node/internal/triggers.ts"
import { Acting, type Actor, CurrentPlace, system } from "../../rpc/Actor.ts"
import * as Tracing from "../../rpc/Tracing.ts"
import * as Verdict from "../../Verdict.ts"
import { type DbOperation, DbWrite } from "../DbWrite.ts"
import { toHandler } from "../internal/definition.ts"
import { isOversized } from "../internal/limits.ts"
import { upgraded } from "../stored/upgraded.ts"
import type { Applied } from "./apply.ts"
import { actionOf, addEntry, type Changed } from "./history.ts"
import type { Transaction } from "./Transaction.ts"

/** Aborts a transaction. An operator gets its message. */
export class TriggerFailed extends Error {
  override readonly name = "TriggerFailed"
}

/** Set for the writes of an operator. `restored` are collections of the same restore, which triggers must not write. */
export const Operator = Context.Reference<
  { readonly name: string; readonly restored?: ReadonlyArray<string> } | undefined
>("@distri/core/functions/Operator", { defaultValue: () => undefined })

/** How many triggers may lead to one another. */
export const depthMax = 16

interface Pending {
  readonly change: Change
  readonly isCascade: boolean
  readonly isReplaced: boolean
  /** The triggers whose writes have led to it. */
  readonly chain: ReadonlyArray<Trigger>
}

export class TriggerQueue {
  readonly #tx: Transaction
  readonly #lock = Semaphore.makeUnsafe(1)
  readonly #pending: Array<Pending> = []
  #done = 0
  /** Ends with the trigger that is running. */
  #chain: ReadonlyArray<Trigger> = []
  #wasInterrupted = false
  /** Replaces the error of a limit that a loop has exceeded. */
  loop: Error | undefined

  constructor(tx: Transaction) {
    this.#tx = tx
  }

  /** If false, the transaction must not commit. */
  get isComplete(): boolean {
    return !this.#wasInterrupted && this.#done === this.#pending.length
  }

  add({ changes, isCorrection, operation }: Applied, isCascade = isCorrection === true): void {
    const isReplaced = "replace" in operation
    for (const change of changes)
      if (change.kind !== "expired")
        this.#pending.push({ change, isCascade, isReplaced, chain: this.#chain })
  }

  /** Runs `writing`, and then the triggers that are due. */
  after<A, E>(writing: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return this.#lock.withPermit(
      Effect.flatMap(Effect.exit(writing), (exit) =>
        this.#done === this.#pending.length ? exit : Effect.andThen(this.#runAll(), exit)
      )
    )
  }

  #runAll(): Effect.Effect<void> {
    if (this.#wasInterrupted) return this.#tx.abort(interrupted())
    const running = Effect.withFiber(({ context }) => Effect.gen(() => this.#runEach(context)))
    return Effect.onExit(running, (exit) => {
      this.#chain = []
      this.#wasInterrupted ||= Exit.isFailure(exit)
      return Effect.void
    })
  }

  *#runEach(context: Context.Context<never>): Effect.fn.Return<void> {
    const tx = this.#tx
    const by = authorOf(tx, context)
    const contextFor = memoize((trigger: Trigger) => contextOf(tx, trigger, context))
    for (; this.#done < this.#pending.length; this.#done += 1) {
      const pending = this.#pending[this.#done]!
      const triggers = tx.host.triggers.of(pending.change.collection)!
      const changed = yield* asReadsShow(triggers[0]!.source, pending)
      // An upgrade only stores what reads already show.
      if (equals(changed.before, changed.after)) continue
      for (const trigger of triggers) {
        const { history, on } = trigger
        if (history && !on.includes(actionOf(changed.before, changed.after))) continue
        this.#chain = [...pending.chain, trigger]
        if (pending.chain.length > depthMax) return yield* tx.abort(loopOf(pending.chain))
        const running = history
          ? addEntry(tx, history, changed, by)
          : runHandler(tx, trigger, changed, by, contextFor(trigger))
        yield* Effect.catchCause(running, (cause) => this.#fail(trigger, cause))
      }
    }
  }

  #fail(trigger: Trigger, cause: Cause.Cause<unknown>): Effect.Effect<never> {
    if (Cause.hasInterruptsOnly(cause)) return Effect.failCause(cause as Cause.Cause<never>)
    const error = Object(Cause.squash(cause))
    if (isOversized(error) && new Set(this.#chain).size < this.#chain.length)
      this.loop = loopOf(this.#chain)
    const message = `${describeTrigger(trigger)} has failed, so nothing was written: ${error.message || error._tag || error}`
    return this.#tx.abort(new TriggerFailed(message, { cause: error }))
  }
}

export const interrupted = () =>
  new TriggerFailed(
    "a write was interrupted before its triggers had ended, so nothing was written; put no timeout or race around a write to a collection with triggers"
  )

const loopOf = (chain: ReadonlyArray<Trigger>) =>
  new TriggerFailed(
    `triggers keep firing each other, so nothing was written: ${[...new Set(chain)].map(describeTrigger).join(", ")}. They may go ${depthMax} levels deep; return early if the fields that matter are unchanged`
  )

/** The commit would replace the time that the triggers have seen with the log's. */
export const withFixedTime = (tx: Transaction, operation: DbOperation): DbOperation => {
  if (!("currentDate" in operation) || operation.currentDate === undefined) return operation
  const { currentDate, ...rest } = operation
  const times = Object.keys(currentDate).map((path) => [path, date(tx.draft.state.time)])
  return { ...rest, set: { ...rest.set, ...Object.fromEntries(times) } }
}

/** Returns an error if the node must not write the collection. Warns if it only lacks a trigger of another program (TG9). */
export const checkKnown = (tx: Transaction, definition: Any): Error | undefined => {
  const { collection, declaredTriggers, recordedIn } = definition
  const recorded = recordedFor(tx.snapshot, collection)
  if ((recorded ?? declaredTriggers?.[0] ?? recordedIn) === undefined) return undefined
  const { triggers, warn } = tx.host
  if (!triggers.lists(collection))
    return new Error(
      `${collection} has triggers, which this node does not know; list it in the option collections`
    )
  const own = triggers.of(collection) ?? []
  const lacking = recorded?.filter((name) => !own.some((each) => each.name === name)) ?? []
  if (lacking.length > 0)
    warn(
      "triggers",
      collection,
      () =>
        `this node writes "${collection}" without the triggers ${quote(lacking)}, which another node declares; finish the deploy, and then backfill what they maintain`
    )
  return undefined
}

const authorOf = (tx: Transaction, context: Context.Context<never>): Author => {
  const place = Context.get(context, CurrentPlace)
  const service = place?.isBackground ? place.name : tx.meter.name
  const operator = Context.get(context, Operator)
  if (operator !== undefined) return { operator: operator.name, service }
  const user = tx.options.sent?.user.id ?? userOf(Context.get(context, Acting))
  return user === undefined ? { service } : { user, service }
}

/** Background work names its user with `Me.as`, perhaps around an `asSystem`. */
const userOf = (actor: Actor | undefined): string | undefined => {
  if (actor?._tag === "Named") return Object(actor.user).id
  return actor?._tag === "System" && actor.around
    ? userOf(Context.get(actor.around, Acting))
    : undefined
}

const unstableIn = memoize(findUnstableDefaults)

const asReadsShow = (source: Any, pending: Pending): Effect.Effect<Changed> => {
  const { change, isCascade, isReplaced } = pending
  const [old, now] = [change.before?.document, change.after?.document]
  const bytes = (change.before?.bytes ?? 0) + (change.after?.bytes ?? 0)
  const stored = { id: change.id, before: old, after: now, isCascade, bytes }
  if (suppliedBy(source) === undefined) return Effect.succeed(stored)
  const show = (each: Stored | undefined) =>
    each ? Effect.map(upgraded(source, each), ({ document }) => document) : Effect.undefined
  return Effect.zipWith(show(change.before), show(change.after), (shown, after) => {
    let before = shown
    // A default that is random or reads the clock has no earlier value from which it could have changed.
    for (const field of old && now ? unstableIn(source) : [])
      if (!(field in old!) && field in after! && (isReplaced || !(field in now!)))
        before = { ...before!, [field]: after![field]! }
    return { ...stored, before, after }
  })
}

const codecOf = memoize((source: Any) => DocumentCodec.make(source))

/** To a handler, as to a search, a document that does not fit the schema is missing. So it can be repaired. */
const decode = (tx: Transaction, trigger: Trigger, document: Fields | undefined) => {
  if (document === undefined) return Effect.undefined
  const decoding = codecOf(trigger.source).decode({ document: copy(document), rev: 0 as LogIndex })
  return Effect.matchEager(decoding, {
    onSuccess: (found) => found.document,
    onFailure: ({ id }) => {
      const message = `${describeTrigger(trigger)} treats "${id}" as missing, because it does not match the schema`
      return void tx.host.warn("triggers", describeTrigger(trigger), () => message)
    }
  })
}

const handlerOf = memoize((trigger: Trigger) =>
  toHandler(trigger.handler!.body as never, describeTrigger(trigger))
)

/** The services of the handler's layer and of the run. The writer's user is left out, since some writers have none. */
const contextOf = (tx: Transaction, trigger: Trigger, ofWriter: Context.Context<never>) => {
  const services = new Map(ofWriter.mapUnsafe)
  for (const [key, service] of Tracing.withoutSpan(trigger.handler!.context).mapUnsafe)
    if (key !== Clock.Clock.key) services.set(key, service)
  for (const key of services.keys()) if (key.startsWith("User/")) services.delete(key)
  const restored = Context.get(ofWriter, Operator)?.restored
  const write: DbWrite["Service"] = (definition, operation) =>
    restored?.includes(definition.collection) && definition.collection !== trigger.source.collection
      ? tx.abort(restoredTwice(trigger, definition))
      : tx.writeInTrigger(definition, operation)
  return Context.makeUnsafe<never>(services.set(Acting.key, system).set(DbWrite.key, write))
}

const runHandler = Effect.fnUntraced(function* (
  tx: Transaction,
  trigger: Trigger,
  changed: Changed,
  by: Author,
  context: Context.Context<never>
) {
  const before = yield* decode(tx, trigger, changed.before)
  const after = yield* decode(tx, trigger, changed.after)
  if ((before ?? after) === undefined || !trigger.on.includes(actionOf(before, after))) return
  const { id, isCascade } = changed
  const handling = handlerOf(trigger)({ id, before, after, by: { ...by }, isCascade })
  const slip = Verdict.slipOf(yield* Effect.setContext(handling, context))
  if (slip) return yield* Effect.die(Verdict.errorOf("its handler", slip))
})

const restoredTwice = (trigger: Trigger, { collection }: Any) =>
  new TriggerFailed(
    `${describeTrigger(trigger)} writes "${collection}", which this command also restores, so a change could count twice; restore "${trigger.source.collection}" with --collection first, or restore both with --unchecked`
  )
