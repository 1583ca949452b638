/**
 * Runs the triggers of a transaction's writes (TG2 to TG5).
 *
 * Each published change joins a queue, which the write works off before it returns. That happens outside the write
 * lock, because triggers write too. Their changes join the same queue, so a trigger sees the changes of a document in
 * order. A second lock keeps the handler's concurrent writes from running triggers at the same time.
 *
 * A document may change again before a trigger's turn has come, as when a cascade clears and then deletes it. The
 * trigger then gets the net change, so its `after` is always the document that `db` returns (TG16).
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
import * as Fiber from "effect/Fiber"
import * as Semaphore from "effect/Semaphore"
import type { Stored } from "@distri/store/state/State"
import { date, equals } from "@distri/store/value/Compare"
import { copy } from "@distri/store/value/Copy"
import type { LogIndex } from "@distri/store/value/LogIndex"
import type { Fields } from "@distri/store/value/Value"
import type { Change } from "@distri/store/watch/Change"
import type { Any } from "@distri/database/collection/schema/Definition"
import type { Author } from "@distri/database/collection/Collection"
import * as DocumentCodec from "@distri/database/collection/schema/documentCodec"
import { findUnstableDefaults } from "@distri/database/collection/upgrades/determinism"
import { suppliedBy } from "@distri/database/collection/upgrades/supplied"
import { inForce, quote } from "@distri/database/node/triggers/triggerRecords"
import { describeTrigger, type Trigger } from "@distri/database/node/triggers/triggers"
import { Acting, type Actor, CurrentPlace, system } from "@distri/rpc/request/Actor"
import { Redirect } from "@distri/rpc/request/RequestContext"
import * as Tracing from "@distri/rpc/wire/Tracing"
import * as Verdict from "@distri/rpc/base/Verdict"
import { type DbOperation, DbWrite } from "../DbWrite.ts"
import { toHandler } from "../definition.ts"
import { isOversized } from "../limits.ts"
import { orphansAt } from "../references/orphans.ts"
import { upgraded } from "../stored/upgraded.ts"
import type { Applied } from "./apply.ts"
import { actionOf, addEntry, type Changed } from "./history.ts"
import type { Transaction } from "./Transaction.ts"
import * as Outputs from "./triggerOutputs.ts"

/** Aborts a transaction. An operator gets its message. */
export class TriggerFailed extends Error {
  override readonly name = "TriggerFailed"
}

class Unreadable extends Error {}

export interface Operator {
  readonly name: string
  /** Gets the collections that the handlers of triggers write. */
  readonly triggered?: Set<string>
  /** For a restore, and for a dry run that lacks documents which the triggers may need. */
  readonly skips?: (trigger: Trigger) => boolean
}

/** Set for the writes of an operator. */
export const Operator = Context.Reference<Operator | undefined>("@distri/core/functions/Operator", {
  defaultValue: () => undefined
})

/** Set for a write that only frees a document's unique keys. Triggers get it and the next write of it as one change. */
export const GivesWay = Context.Reference("@distri/core/functions/GivesWay", {
  defaultValue: () => false
})

/** Lets a restore see and skip the writes of the handlers of triggers. */
export const TriggerWrites = Context.Reference<
  (write: DbWrite["Service"], trigger: Trigger) => DbWrite["Service"]
>("@distri/core/functions/TriggerWrites", { defaultValue: () => (write) => write })

/** The author of what a large cascade changes. */
export const cascadeService = "distri/Cascade"

/** How many triggers may lead to one another. */
export const depthMax = 16

interface Step {
  readonly change: Change
  readonly isCascade: boolean
  readonly isReplaced: boolean
  /** Whether it follows from the large cascade of another transaction, which this one has only met. */
  readonly isForeign: boolean
}

/** The changes of one document that a trigger has yet to see. */
interface Pending {
  readonly trigger: Trigger
  readonly steps: Array<Step>
  /** The triggers whose writes have led to the first step. */
  readonly chain: ReadonlyArray<Trigger>
}

const keyOf = ({ collection, id }: Change, trigger?: Trigger) =>
  JSON.stringify([collection, id, trigger?.name])

export class TriggerQueue {
  /** The documents that the running trigger has got. It may copy their files (TG19). */
  documents: ReadonlyArray<Fields | undefined> = []

  readonly #tx: Transaction
  readonly #lock = Semaphore.makeUnsafe(1)
  readonly #pending: Array<Pending> = []
  #done = 0
  /** By document and trigger: those of `#pending` that have not begun. */
  readonly #waiting = new Map<string, Pending>()
  /** Ends with the trigger that is running. */
  #chain: ReadonlyArray<Trigger> = []
  #wasInterrupted = false
  #isForeign = false
  /** By document: the changes with which documents have given way. */
  readonly #held = new Map<string, Change>()
  /** What cascades and triggers have changed. Undefined once any other write than a delete has fired a trigger. */
  #followers: Set<Transaction["changes"][number]> | undefined = new Set()

  constructor(tx: Transaction) {
    this.#tx = tx
  }

  /** The collections to which only the cascades and triggers of deletes have added anything. */
  get followersOfDeletes(): ReadonlySet<string> | undefined {
    const followers = this.#followers
    if (followers === undefined || followers.size === 0) return undefined
    const collections = new Set(Array.from(followers, ({ collection }) => collection))
    for (const change of this.#tx.changes)
      if ("after" in change && change.after && !followers.has(change))
        collections.delete(change.collection)
    return collections
  }

  /** Returns an error if the transaction must not commit. */
  findUnfinished(): Error | undefined {
    if (this.#wasInterrupted || this.#done < this.#pending.length) return interrupted()
    const [held] = this.#held.values()
    return held && cannotGiveWay(held)
  }

  add({ changes, operation }: Applied, isCascaded: boolean, isCorrection: boolean): void {
    const [isCascade, chain] = [isCascaded || isCorrection, this.#chain]
    const [isReplaced, isForeign] = ["replace" in operation, isCorrection || this.#isForeign]
    const givesWay = Fiber.getCurrent()!.getRef(GivesWay)
    for (const change of changes) {
      if (change.kind === "expired") continue
      const step = this.#joined({ change, isCascade, isReplaced, isForeign }, givesWay)
      if (step) this.#enqueue(step)
      if (isCascade) this.#followers?.add(change)
      else if (chain.length === 0 && change.after) this.#followers = undefined
    }
  }

  #enqueue(step: Step): void {
    for (const trigger of this.#tx.host.triggers.of(step.change.collection)!) {
      const key = keyOf(step.change, trigger)
      const waiting = this.#waiting.get(key)
      // The entry of a history has only one author.
      if (waiting && !(trigger.history && waiting.steps[0]!.isForeign !== step.isForeign)) {
        waiting.steps.push(step)
        continue
      }
      const pending = { trigger, steps: [step], chain: this.#chain }
      this.#pending.push(pending)
      this.#waiting.set(key, pending)
    }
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
    const { changes } = this.#tx
    const start = changes.length
    const running = Effect.withFiber(({ context }) => Effect.gen(() => this.#runEach(context)))
    return Effect.onExit(running, (exit) => {
      this.#chain = []
      this.#isForeign = false
      this.documents = []
      for (const change of this.#followers ? changes.slice(start) : []) this.#followers!.add(change)
      this.#wasInterrupted ||= Exit.isFailure(exit)
      return Effect.void
    })
  }

  *#runEach(context: Context.Context<never>): Effect.fn.Return<void> {
    const tx = this.#tx
    const skips = Context.get(context, Operator)?.skips
    const author = authorOf(tx, context)
    const contextFor = memoize((trigger: Trigger) => contextOf(tx, trigger, context))
    for (; this.#done < this.#pending.length; this.#done += 1) {
      const pending = this.#pending[this.#done]!
      const { chain, steps, trigger } = pending
      const { history, on, source } = trigger
      if (skips?.(trigger)) continue
      this.#chain = chain
      if (!history) yield* finishCascades(tx, source, steps.at(-1)!.change)
      const key = keyOf(steps[0]!.change, trigger)
      if (this.#waiting.get(key) === pending) this.#waiting.delete(key)
      const changed = yield* netChangeOf(source, steps)
      if (!changed) continue
      const start = tx.changes.length
      if (on.includes(actionOf(changed.before, changed.after))) {
        if (chain.length > depthMax) return yield* tx.abort(loopOf(chain))
        this.#chain = [...chain, trigger]
        this.#isForeign = changed.isForeign
        this.documents = [changed.before, changed.after]
        const by = changed.isForeign ? { service: cascadeService } : author
        const running = history
          ? addEntry(tx, history, changed, by)
          : runHandler(trigger, changed, by, contextFor(trigger))
        yield* Effect.catchCause(running, (cause) =>
          this.#fail(trigger, changed.id, cause, context)
        )
      }
      if (!history)
        yield* Outputs.note(
          tx,
          source.collection,
          changed,
          tx.changes.slice(start) as Array<Change>
        )
    }
  }

  #joined(step: Step, givesWay: boolean): Step | undefined {
    if (!givesWay && this.#held.size === 0) return step
    const key = keyOf(step.change)
    const held = this.#held.get(key)
    const change = held ? ({ ...step.change, before: held.before } as Change) : step.change
    if (givesWay) return void this.#held.set(key, change)
    return this.#held.delete(key) ? { ...step, change, isReplaced: true } : step
  }

  #fail(
    trigger: Trigger,
    id: string,
    cause: Cause.Cause<unknown>,
    context: Context.Context<never>
  ): Effect.Effect<never> {
    if (Cause.hasInterruptsOnly(cause)) return Effect.failCause(cause as Cause.Cause<never>)
    const error = Object(Cause.squash(cause))
    // A newer release may have written the document. A caller can try again, but background work must not fail for good.
    if (error instanceof Unreadable && Context.get(context, CurrentPlace)?.isBackground) {
      const reason = `unable to run ${describeTrigger(trigger)} for "${id}": ${error.message}`
      return this.#tx.abort(new Redirect(reason, /* started */ false))
    }
    // A limit has already aborted the transaction with this error.
    if (isOversized(error)) error.message += `. It was exceeded in ${describeAll(this.#chain)}`
    const message = `${describeTrigger(trigger)} has failed for "${id}", so nothing was written: ${error.message || error._tag || error}`
    return this.#tx.abort(new TriggerFailed(message, { cause: error }))
  }
}

const interrupted = () =>
  new TriggerFailed(
    "a write was interrupted before its triggers had ended, so nothing was written; put no timeout or race around a write to a collection with triggers"
  )

const cannotGiveWay = ({ collection, id }: Change) =>
  new TriggerFailed(
    `"${id}" of "${collection}" swaps a unique key with other documents, which do not fit into one transaction, so its triggers would see a false delete; first give it an unused key with "distri db update"`
  )

const describeAll = (chain: ReadonlyArray<Trigger>) =>
  [...new Set(chain)].map(describeTrigger).join(", ")

const loopOf = (chain: ReadonlyArray<Trigger>) =>
  new TriggerFailed(
    `triggers keep firing each other, so nothing was written: ${describeAll(chain)}. They may go ${depthMax} levels deep; return early if the fields that matter are unchanged`
  )

/** The commit would replace the time that the triggers have seen with the log's. */
export const withFixedTime = (tx: Transaction, operation: DbOperation): DbOperation => {
  if (!("currentDate" in operation) || operation.currentDate === undefined) return operation
  const { currentDate, ...rest } = operation
  const times = Object.entries(currentDate).map(([path, offsetMs]) => [
    path,
    date(tx.draft.nowMs + (offsetMs === true ? 0 : Number(offsetMs)))
  ])
  return { ...rest, set: { ...rest.set, ...Object.fromEntries(times) } }
}

/** Returns why this node must not write the collection. After a `Redirect`, another node may (TG1, TG9). */
export const checkKnown = (tx: Transaction, definition: Any): Redirect | Error | undefined => {
  const { collection, declaredTriggers, recordedIn } = definition
  const { triggers, warn } = tx.host
  const stored = triggers.hasRecords(tx.snapshot) ? inForce(tx.snapshot, collection) : undefined
  const lacking = stored && triggers.lacking(collection, stored)
  if (lacking?.length) {
    const reason = `without the triggers ${quote(lacking)} of "${collection}" that are in force`
    const line = () =>
      `this node is ${reason}, so it does not write that collection while another node declares them; finish the deploy`
    warn("triggers", collection, line)
    return new Redirect(reason, /* started */ false)
  }
  if (declaredTriggers === undefined && recordedIn === undefined) return undefined
  const own = triggers.of(collection)
  return namesIn(definition).every((name) => own?.some((each) => each.name === name))
    ? undefined
    : new Error(
        `${collection} has triggers, which this node does not know; list this definition of it in the option collections`
      )
}

const namesIn = memoize(({ declaredTriggers = [], recordedIn = [] }: Any) =>
  [...declaredTriggers, ...recordedIn].map((each) => (typeof each === "string" ? each : each.name))
)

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

/** Reads already show what a large cascade has yet to do to the document, so that becomes a step of its change. */
const finishCascades = (tx: Transaction, source: Any, { after, id }: Change) =>
  Effect.flatMapEager(after ? orphansAt(tx.source()) : Effect.undefined, (orphans) =>
    Effect.flatMapEager(orphans?.correct(source, after!) ?? Effect.succeed(after), (shown) =>
      shown === after ? Effect.void : tx.correct(source, id)
    )
  )

/** Undefined if the steps cancel out. */
const netChangeOf = Effect.fnUntraced(function* (source: Any, steps: ReadonlyArray<Step>) {
  let net: (Changed & { readonly isForeign: boolean }) | undefined
  for (const step of steps) {
    const changed = yield* asReadsShow(source, step)
    // An upgrade only stores what reads already show.
    if (equals(changed.before, changed.after)) continue
    net = {
      ...changed,
      ...(net && { before: net.before, bytes: net.bytes + changed.bytes }),
      isCascade: step.isCascade || net?.isCascade === true,
      isForeign: step.isForeign && net?.isForeign !== false
    }
  }
  return steps.length > 1 && equals(net?.before, net?.after) ? undefined : net
})

const unstableIn = memoize(findUnstableDefaults)

const asReadsShow = (source: Any, step: Step): Effect.Effect<Changed> => {
  const { change, isCascade, isReplaced } = step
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

/** The handler may have counted a document that no longer fits the schema, so that must not pass for a missing one. */
const decode = ({ source }: Trigger, document: Fields | undefined) => {
  if (document === undefined) return Effect.undefined
  const decoding = codecOf(source).decode({ document: copy(document), rev: 0 as LogIndex })
  return Effect.mapBothEager(decoding, {
    onSuccess: (found) => found.document,
    onFailure: ({ issue }) =>
      new Unreadable(
        `it does not match the schema (${issue}); if a newer release has written it, finish the deploy. Otherwise add an upgrade for it, or change it with "distri db" and --unchecked, and then backfill what the trigger maintains`
      )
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
  const triggered = Context.get(ofWriter, Operator)?.triggered
  const write: DbWrite["Service"] = (definition, operation) => {
    triggered?.add(definition.collection)
    return tx.writeInTrigger(definition, operation)
  }
  services.set(DbWrite.key, Context.get(ofWriter, TriggerWrites)(write, trigger))
  return Context.makeUnsafe<never>(services.set(Acting.key, system))
}

const runHandler = Effect.fnUntraced(function* (
  trigger: Trigger,
  changed: Changed,
  by: Author,
  context: Context.Context<never>
) {
  const before = yield* decode(trigger, changed.before)
  const after = yield* decode(trigger, changed.after)
  const { id, isCascade } = changed
  const handling = handlerOf(trigger)({ id, before, after, by: { ...by }, isCascade })
  const slip = Verdict.slipOf(yield* Effect.setContext(handling, context))
  if (slip) return yield* Effect.die(Verdict.errorOf("its handler", slip))
})
