/**
 * Keeps references for expiry, and for the writes that are no mutation's (RF7, RF9).
 *
 * A dry run tells what such a write will delete and add. A notice (`notices.ts`) is committed before a delete, and
 * settled before its caller gets the result. An add waits for the cascade of an earlier document with its id.
 *
 * **Gotcha**: the dry run is not a part of the command. `strays.ts` finds the deletes that it has not foreseen, and
 * `guards.ts` stops the adds.
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { applyOperation } from "@distri/store/apply/apply"
import { dryRun } from "@distri/store/apply/Draft"
import type { Command, Operation, Update, UserOperation } from "@distri/store/command/Command"
import { expireMax } from "@distri/store/command/Limits"
import { ConditionFailed } from "@distri/store/command/Refusal"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { date } from "@distri/store/value/Compare"
import { LogTime } from "@distri/store/value/LogIndex"
import type { Change } from "@distri/store/watch/Change"
import * as Work from "@distri/store/Work"
import { operationsOf } from "@distri/database/collection/validators"
import type { CascadeGate } from "@distri/database/node/references/cascadeGate"
import {
  type Batch,
  isRetry,
  type Proposal,
  type Propose,
  proposeValid
} from "@distri/database/node/writes/propose"
import { foreignLinks } from "@distri/database/node/referenceRecords"
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import { reject } from "@distri/database/protocol/refusals"
import { swapKeyPrefix } from "@distri/database/protocol/swapKey"
import type { ExternalDocuments } from "@distri/log/protocol/ExternalDocuments"
import { ReplicatedLog, Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { millisOf } from "@distri/rpc/base/millisOf"
import type { Host } from "../Host.ts"
import { isFault } from "../protocol/isFault.ts"
import { noCorrection, scan, sourceOf } from "../stored/scan.ts"
import { goneWith } from "./edges.ts"
import * as Guards from "./guards.ts"
import { type Notice, noticesOf, settle, store } from "./notices.ts"
import { addedIn, findTaken, whyTaken } from "./reuse.ts"
import { type Gone, merge } from "./storage.ts"

/** `ExpireDocuments` also removes what expires on its way to the log. */
const expiryMarginMs = 2000
const [waitMaxMs, waitStepMs] = [2000, 50]
/** How often a write is checked and appended, while other writes make its guards fail. */
const roundsMax = 5

type Cause = Exclude<Notice["kind"], "unknown">

interface Gate {
  readonly host: Host
  readonly engine: ExternalDocuments | undefined
  /** The collections in which a delete cascades or clears, by this node's references. */
  readonly parents: ReadonlySet<string>
}

/** `follows`: whether this node cascades the deletes outside mutations. */
export const make = Effect.fnUntraced(function* (
  host: Host,
  follows: boolean = true
): Effect.fn.Return<CascadeGate, never, ReplicatedLog> {
  const followed = host.references.edges.filter(({ onDelete }) => onDelete !== "refuse")
  const parents = new Set(follows ? followed.map(({ to }) => to.collection) : [])
  const gate: Gate = { host, parents, engine: (yield* ReplicatedLog).documents }
  return {
    appliesTo: ({ kind, proposals }) =>
      kind !== "commits" && proposals.some(({ command }) => concerns(gate, command.operation)),
    run: (batch, next) => run(gate, batch, next, 1),
    expiring: Effect.fnUntraced(function* (expire) {
      if (!follows) return yield* expire
      // A node may lead while it still applies its log, and then has not seen all parents.
      yield* host.latest
      const notices = (yield* dueSoon(gate)).flatMap((gone) => noticesOf(host, gone, "delete"))
      yield* store(host, notices)
      yield* expire
      yield* settleAll(host, notices)
    })
  }
})

const run = Effect.fnUntraced(function* (
  gate: Gate,
  batch: Batch,
  next: Propose,
  round: number
): Effect.fn.Return<Effect.Success<ReturnType<Propose>>, Unavailable> {
  const { host } = gate
  const startMs = host.elapsedMs()
  const { checked, notices } = yield* prepare(gate, batch).pipe(
    Effect.catchDefect((defect) => (isFault(Object(defect)) ? notStarted : Effect.die(defect))),
    Effect.catch((error) =>
      error._tag === "Unavailable" ? Effect.fail(error) : notRecorded(host, error)
    ),
    Effect.timeoutOrElse({ duration: 0.8 * millisOf(batch.timeout), orElse: () => notStarted })
  )
  const leftMs = () => Math.max(1, startMs + millisOf(batch.timeout) - host.elapsedMs())
  const results = yield* proposeValid(next, checked, { ...batch, timeout: leftMs() })
  const mayFollow = results.some((each) => Result.isFailure(each) && isFault(each.failure))
  if (notices.length > 0 && !mayFollow)
    yield* Effect.timeoutOption(settleAll(host, notices), leftMs() / 2)
  const outcomes = batch.proposals.map(({ command }, at) =>
    Guards.unwrap(command.operation, results[at]!)
  )
  const again = batch.proposals.map((each, at) => Guards.again(each, results[at]!))
  const proposals = again.filter((each) => each !== undefined)
  if (proposals.length === 0 || round === roundsMax) return outcomes
  const later = yield* run(gate, { ...batch, proposals, timeout: leftMs() }, next, round + 1).pipe(
    // The other writes of the batch have taken effect.
    Effect.catch((error) => Effect.succeed(proposals.map(() => Result.fail(error))))
  )
  let at = 0
  return outcomes.map((outcome, position) => (again[position] ? later[at++]! : outcome))
})

const notStarted = Effect.fail(new Unavailable({ reason: "NoLeader" }))

const notRecorded = (host: Host, error: WriteError) => {
  const message = () => `a delete fails, because its cascade cannot be recorded: ${error.message}`
  if (!isFault(error)) host.warn("notice", error._tag, message)
  return notStarted
}

/** What fails here is left to the leader. */
const settleAll = (host: Host, notices: ReadonlyArray<Notice>) =>
  Effect.forEach(
    notices.filter(({ kind }) => kind === "delete"),
    (notice) => Effect.exit(settle(host, notice, true)),
    { concurrency: 8 }
  )

const isParent = ({ host, parents }: Gate, collection: string) =>
  parents.has(collection) || foreignLinks(host.current(), host.references, collection).length > 0

/** Whether it may remove a parent, or reuse the id of one. */
const concerns = (gate: Gate, operation: Operation): boolean => {
  if (operation._tag === "Batch") return operation.operations.some((each) => concerns(gate, each))
  if (!("collection" in operation)) return false
  const { _tag, collection } = operation
  const namesId =
    _tag === "AddDocument" ? "_id" in operation.document : (operation as Update).upsert === true
  const deletes = _tag === "DeleteDocument" || _tag === "DeleteDocuments"
  if (!gate.parents.has(collection)) return (namesId || deletes) && isParent(gate, collection)
  if (deletes) return true
  if (_tag !== "AddDocument" && _tag !== "UpdateDocument" && _tag !== "UpdateDocuments")
    return false
  const stored = Tree.get(gate.host.current().collections, collection)
  if (stored?.options.expires === undefined) return namesId
  // A write removes an expired document whose unique key or room it needs.
  const { bytesMax, documentsMax } = stored.options
  return (
    namesId || (bytesMax ?? documentsMax) !== undefined || stored.indexes.some((it) => it.unique)
  )
}

const prepare = Effect.fnUntraced(function* (gate: Gate, batch: Batch) {
  const { host } = gate
  yield* host.stateFor({ timeout: batch.timeout })
  const untilMs = host.elapsedMs() + Math.min(waitMaxMs, millisOf(batch.timeout) / 2)
  let plan = yield* planFor(gate, batch)
  while (plan.mayWait && host.elapsedMs() < untilMs)
    plan = yield* Effect.delay(planFor(gate, batch), waitStepMs)
  yield* store(host, plan.notices)
  return plan
})

const planFor = Effect.fnUntraced(function* (gate: Gate, { proposals, timeout }: Batch) {
  const { host } = gate
  const current = host.current()
  let state = { ...current, time: LogTime.make(Math.max(current.time, host.nowMs())) }
  const gone: Record<Cause, Array<Gone>> = { delete: [], swap: [] }
  let mayWait = false
  const checked = yield* Effect.forEach(
    proposals,
    Effect.fnUntraced(function* (proposal): Effect.fn.Return<
      Result.Result<Proposal, WriteError>,
      WriteError
    > {
      const { command } = proposal
      if (!concerns(gate, command.operation)) return Result.succeed(proposal)
      const { after, error, guards, isLasting, removed } = yield* foresee(
        gate,
        state,
        command,
        gone.delete
      )
      if (error !== undefined && !(yield* wasApplied(gate, command))) {
        mayWait ||= !isLasting
        return Result.fail(error)
      }
      for (const [kind, each] of removed) gone[kind].push(each)
      state = after
      return Guards.add(proposal, guards, state.language)
    })
  )
  const notices = (["delete", "swap"] as const).flatMap((kind) =>
    merge(gone[kind]).flatMap((each) => noticesOf(host, each, kind, millisOf(timeout)))
  )
  return { checked, mayWait, notices }
})

/** `earlier` is what the commands before it in its batch delete. */
const foresee = Effect.fnUntraced(function* (
  gate: Gate,
  state: State,
  command: Command,
  earlier: ReadonlyArray<Gone>
) {
  const { host } = gate
  const source = sourceOf(host, state)
  const { draft, result } = yield* source.run(() => {
    const own = dryRun(state)
    const work = applyOperation(own, command.operation as UserOperation)
    return Work.andThen(work, (outcome) => ({ draft: own, result: outcome }))
  })
  const removed: Array<readonly [Cause, Gone]> = []
  const operations = operationsOf(command.operation as UserOperation)
  const parents = new Set(operations.map((it) => it.collection).filter((it) => isParent(gate, it)))
  const targets = operations.map((it) =>
    parents.has(it.collection) ? Guards.targetOf(it) : undefined
  )
  const changes = result._tag === "Written" ? draft.changes : []
  const guards = yield* Guards.find(host, source, operations, targets, changes)
  if (result._tag !== "Written") {
    // Its guards would fail again and again, if it deletes a parent that it then adds.
    const isEarly = guards.some(({ position }) => position > 0)
    const error = isEarly ? Result.merge(reject(result)) : undefined
    return { after: state, guards, removed, isLasting: true, error }
  }
  const isSwap = command.sender._tag === "Key" && command.sender.key.startsWith(swapKeyPrefix)
  const swapped = operations.flatMap((it, at) =>
    isSwap && it._tag === "AddDocument" ? (targets[at] ?? []) : []
  )
  let [issue, isLasting] = ["", false]
  for (const collection of parents) {
    const own = changes.filter((each) => each.collection === collection) as Array<Change>
    const ids = new Set(addedIn(own))
    const freed = new Set(
      ids.size === 0 ? [] : earlier.flatMap((it) => (it.collection === collection ? it.values : []))
    )
    const last = new Map(own.map((change) => [change.id, change]))
    for (const change of own) {
      if (change.kind !== "deleted" && change.kind !== "expired") continue
      const isOwn = change.kind === "deleted"
      if (!isOwn || !(isSwap || isLoad(command.operation))) freed.add(change.id)
      if (last.get(change.id) !== change) continue
      const cause = isOwn && isSwap ? "swap" : "delete"
      if (gate.parents.has(collection))
        for (const gone of goneWith(host.references, collection, [change.before!.document]))
          removed.push([cause, gone])
      // Otherwise the nodes that have the reference would take the swap for a stray delete.
      else if (cause === "swap")
        removed.push([cause, { collection, key: "_id", values: [change.id] }])
    }
    if (ids.size === 0) continue
    const taken = yield* findTaken(source, { collection, ids: [...ids], freed, swapped })
    if (taken === undefined) continue
    isLasting = own.some((change) => change.kind === "deleted" && change.id === taken)
    issue = isLasting
      ? `"${taken}" of "${collection}" cannot be deleted and added in one write, because documents refer to it; replace it, or delete it first`
      : whyTaken(collection, taken)
  }
  const error = issue ? new ConditionFailed({ issue }) : undefined
  return { after: draft.state, guards, removed, isLasting, error }
})

/** A bulk load may delete a document and add it again in one batch. It has no key then, and shows by its form. */
const isLoad = (operation: Operation) =>
  operation._tag === "Batch" &&
  !operation.reads?.length &&
  operation.operations.some((each) => "replace" in each && each.upsert === true) &&
  new Set(operation.operations.map(({ collection }) => collection)).size === 1

const wasApplied = ({ engine, host }: Gate, command: Command) =>
  engine?.isRetry?.(command) ?? isRetry(engine, host.current(), command.sender)

/** The parents that the next `ExpireDocuments` may remove. */
const dueSoon = Effect.fnUntraced(function* ({ host, parents }: Gate) {
  const state = host.current()
  const $lte = date(Math.max(state.time, host.nowMs()) + expiryMarginMs)
  const withExpired = sourceOf(host, { ...state, time: earliest })
  const gone: Array<Gone> = []
  for (const collection of parents) {
    const path = Tree.get(state.collections, collection)?.options.expires
    if (path === undefined) continue
    const read = { collection, filter: { [path]: { $lte } }, sort: [[path, 1] as const] }
    yield* scan(withExpired, noCorrection, { ...read, limit: expireMax }, ({ document }) =>
      gone.push(...goneWith(host.references, collection, [document]))
    )
  }
  return merge(gone)
})

/** A time at which no document has expired. */
const earliest = -8.64e15 as LogTime
