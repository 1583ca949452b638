/**
 * Serves a mutation in rounds, until its idempotency key has an outcome (`outcomes.ts`). Each round runs the handler in
 * a `Transaction`, and then commits or retries.
 *
 * - A **serial** round runs on the leader, on the state at the end of its log, and joins the next entry. It cannot
 *   conflict. If its handler pauses, the same run continues as an optimistic round.
 * - An **optimistic** round may run on a stale replica, because its commit validates its reads (`commit.ts`). A failure
 *   or a defect commits without reads, so it must come from a state that was current during the request.
 *
 * A failure is committed at all because an earlier attempt with the same key may still be on its way into the log, and
 * must then lose (FN2).
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { type Draft, dryRun } from "@distri/store/apply/Draft"
import type { State } from "@distri/store/state/State"
import { traced } from "../../database/caller/internal/tracedDocuments.ts"
import type { Slot } from "../../database/node/internal/speculation.ts"
import type { WriteError } from "../../database/protocol/DatabaseError.ts"
import { InvalidPayload } from "../../rpc/codec/JsonCodec.ts"
import { hasSessionEnded } from "../../rpc/denial.ts"
import { WrappedRpcError } from "../../rpc/Endpoint.ts"
import { taskIn } from "../../rpc/internal/task.ts"
import { keyReused } from "../../rpc/refusedValues.ts"
import * as Position from "../../rpc/Position.ts"
import { CurrentRequest, Redirect, redirect } from "../../rpc/RequestContext.ts"
import { DeadlineExceeded, type RpcError } from "../../rpc/RpcError.ts"
import type * as Service from "../../rpc/Service.ts"
import { type Options, Transaction } from "../transaction/Transaction.ts"
import { type Call, type Ran, type ReplyOrRetry, RetryState, type Round } from "./call.ts"
import { catchUp, commit, commitDefect, onFault, timeoutOf, toMutations } from "./commit.ts"
import type { Serve } from "../internal/definition.ts"
import {
  addPrerequisites,
  canCommit,
  canAppend,
  toSerialCommit,
  withoutReads
} from "../transaction/batch.ts"
import * as Fence from "./fence.ts"
import { fresh, freshUser } from "../access/fresh.ts"
import { type Candidates, storeDefaults } from "../corrections/missingDefaults.ts"
import { keyOfRead } from "./hotKeys.ts"
import * as Legacy from "./legacy/rounds.ts"
import * as Limits from "../internal/limits.ts"
import { noRoom } from "../internal/meter.ts"
import { Mutations } from "./mutations.ts"
import * as Outcomes from "./outcomes.ts"
import { ownRun } from "../run/ownRun.ts"
import { replay, retry } from "./retries.ts"
import { Queries } from "../queries/runQuery.ts"

export const serve: Serve = ({ handler, service }, payload, { context }) => {
  const node = Context.getUnsafe(context, Mutations)
  const { policies } = Context.getUnsafe(context, Queries)
  const request = Context.get(context, CurrentRequest)
  const { headers, idempotencyKey = node.newId(), sent } = request
  const user = freshUser(service, context, policies)
  const keys = sent ? { idempotencyKey, sent } : { idempotencyKey }
  const handling = Effect.suspend(() => handler(call.payload()))
  const call: Call = {
    service,
    id:
      Outcomes.notedCallId(request, payload, user.id) ??
      Outcomes.callIdOf(service, payload, keys, user.id, node.keyring),
    payload: fresh(service.payloadSchema, payload),
    user,
    handler: user.actor?.run(handling) ?? handling,
    context,
    node,
    turn: node.hotKeys.newTurn(),
    holding: node.host.memory?.hold(),
    position: Position.fromHeaders(headers),
    retries: new RetryState()
  }
  const { holding, turn } = call
  const reply = turn.retry(() => beginRound(call))
  return holding ? Effect.onExit(reply, () => Effect.sync(() => holding.release())) : reply
}

const beginRound = (call: Call): ReplyOrRetry => {
  const { context, node, retries, service } = call
  const { host } = node
  retries.rounds += 1
  if (!retries.mayRunSerially || host.isFollower?.() !== false || node.pausing.has(service))
    return beginOptimistic(call)
  // The fair queue runs the handlers of one tick back to back, which keeps their code in the CPU's caches.
  const queued = host.timeshare.enqueue(taskIn(context), /* mayRest */ retries.rounds === 1)
  return Effect.flatMap(queued, () => beginSerial(call))
}

const beginSerial = (call: Call): ReplyOrRetry => {
  const { id, node, position } = call
  const slot = node.host.takeSlot()
  // Only committed outcomes and fences may be reported, so the optimistic round deals with those.
  if (slot === undefined || Outcomes.statusOf(slot.draft.state, id)._tag !== "Open")
    return beginOptimistic(call)
  const fence = position ? Fence.next(slot.draft.state, position) : []
  if (fence === undefined) return beginOptimistic(call)
  const round = { call, fence, commit }
  return Effect.flatMap(
    runHandler(call, slot.draft, { hasSlot: true }),
    (ran) => appendSerially(round, slot, ran) ?? leaveSerial(round, slot, ran)
  )
}

/** Returns undefined if the run needs more than a place in the open entry. */
const appendSerially = (round: Round, slot: Slot, { exit, tx }: Ran): ReplyOrRetry | undefined => {
  const { call } = round
  const { id, node, retries, service, turn } = call
  if (tx.isAbandoned || redirectOf(exit) || hasSessionEnded(exit)) return undefined
  if (tx.missingDefaults(exit) && !retries.hasAllDefaults) return undefined
  const ending = Outcomes.encode(service, id, exit)
  const writer = ending.outcome.kind === "success" ? tx : undefined
  if (ending.isTooLarge || (writer && !canAppend(writer))) return undefined
  const reserved = writer && !retries.hasYielded && node.hotKeys.awaitReserved(turn, writer)
  if (reserved) {
    retries.hasYielded = true
    return Effect.andThen(reserved, retry(call, "queued"))
  }
  const mutations = toMutations(round, ending.outcome, writer && withoutReads(writer))
  const committing = slot.append(toSerialCommit(mutations, writer))
  if (committing === undefined) return undefined
  noteOutcome(tx, ending)
  return Effect.flatMap(traced(committing, "Commit"), (isCommitted) => {
    if (isCommitted) return Effect.succeed(ending.exit)
    retries.mayCommitLate = true
    return afterLostSlot(call)
  })
}

/** The run may have seen uncommitted writes, so nothing may follow from it before they have committed (FN61). */
const leaveSerial = (round: Round, slot: Slot, ran: Ran): ReplyOrRetry => {
  round.call.retries.mayRunSerially = false
  return Effect.flatMap(slot.awaitCommitted(), (isCommitted) =>
    isCommitted ? endOptimistic(round, slot.before, ran) : afterLostSlot(round.call)
  )
}

/** A former leader may be cut off. Its caller decides where, and whether, the handler runs again (WF14). */
const afterLostSlot = (call: Call): ReplyOrRetry => {
  const { node, retries } = call
  retries.mayRunSerially = false
  return node.host.isFollower!()
    ? redirect("this node stepped down as leader", { started: retries.mayCommitLate })
    : retry(call, "stale")
}

const beginOptimistic = (call: Call): ReplyOrRetry => {
  const { id, node, position, retries } = call
  const state = node.host.current()
  // A generated key is nearly always new, and the commit detects a reused key. So the first round queries no engine.
  if (retries.rounds === 1 && id.place.seq !== 0) return replayOrRun(call, state)
  const fenceKeys = position ? [Fence.keyOf(position)] : []
  const recalling = Outcomes.recall(node.host, state, id, retries.mayCommitLate, fenceKeys)
  return Effect.flatMapEager(recalling, (known) => replayOrRun(call, known))
}

/** `known` contains the stored outcomes for the call's keys. */
const replayOrRun = (call: Call, known: State): ReplyOrRetry => {
  const { id, node, position } = call
  const service = call.service._tag
  const status = Outcomes.statusOf(known, id)
  if (status._tag === "Ended") return Effect.succeed(replay(call, status.outcome))
  if (status._tag === "KeyReused") return reject(new InvalidPayload({ service, issue: keyReused }))
  const state = node.host.current()
  if (state.language < 3)
    return Effect.flatMap(Legacy.beginRound(call, known), (round) =>
      round ? runOptimistic(round, state) : startOver
    )
  const fence = position ? Fence.next(known, position) : []
  if (fence === undefined) return reject(new DeadlineExceeded({ service, started: false }))
  return runOptimistic({ call, fence, commit }, state)
}

const reject = (error: RpcError) => Effect.fail(new WrappedRpcError(error))

/** No handler has run, so this does not count as a retry. */
const startOver: ReplyOrRetry = Effect.succeed({ keys: undefined })

const runOptimistic = (round: Round, state: State): ReplyOrRetry => {
  const { call } = round
  const { node, retries, service, turn } = call
  const { hotKeys, sharing } = node
  if (retries.refusals >= Limits.refusalsMax) return commitDefect(round, alwaysRefused(service))
  const draft = dryRun(state, node.clock.currentTimeMillisUnsafe())
  const stopAt: Options["stopAt"] = (read) =>
    hotKeys.concern(turn) && hotKeys.isHot(keyOfRead(read)) && sharing.admits(call)
  return Effect.flatMap(runHandler(call, draft, { stopAt }), (ran) =>
    endOptimistic(round, state, ran)
  )
}

/** `state` is the committed state on which the handler has run. */
const endOptimistic: (round: Round, state: State, ran: Ran) => ReplyOrRetry = Effect.fnUntraced(
  function* (round, state, { exit, tx }) {
    const { call } = round
    const { node, retries, service, turn } = call

    // These runs have no outcome.
    if (tx.stoppedAt !== undefined) return yield* share(round, keyOfRead(tx.stoppedAt))
    if (tx.overloaded === noRoom) return yield* awaitMemory(call)
    if (tx.overloaded !== undefined) return yield* onFault(call, tx.overloaded)!
    const redirected = redirectOf(exit)
    if (redirected !== undefined)
      return redirect(redirected.reason, { started: redirected.started || retries.mayCommitLate })
    if (hasSessionEnded(exit)) return yield* rejectEndedSession(call, exit)
    const incomplete = tx.missingDefaults(exit)
    if (incomplete && !retries.hasAllDefaults) return yield* addDefaults(round, incomplete)

    const ending = Outcomes.encode(service, call.id, exit)
    const { largestPageBytes } = tx.meter
    noteOutcome(tx, ending)
    if (ending.isTooLarge && largestPageBytes > 0) {
      // Only now, because a handler that does not return its pages needs no short ones.
      retries.pageMaxBytes = Math.min(largestPageBytes / 2, Limits.outcome.max * 0.75)
      return yield* retry(call, "page")
    }
    const hasSucceeded = ending.outcome.kind === "success"
    if (hasSucceeded && canCommit(tx))
      return yield* (node.hotKeys.concern(turn) ? commitInTurn : round.commit)(round, ending, tx)
    if (hasSucceeded && tx.writes.length > 0)
      return yield* retryAfter(round, addPrerequisites(tx, node.documents))
    // Nothing is written, and no read is validated.
    if (!retries.isCurrent && (yield* catchUp(call)) !== state) return yield* retry(call, "stale")
    return yield* round.commit(round, ending)
  }
)

const redirectOf = (exit: Ran["exit"]): Redirect | undefined => {
  const error = Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined
  return error instanceof Redirect ? error : undefined
}

/** An outcome with pages is no cause for a warning, because it gets shorter pages if it is too large. */
const noteOutcome = ({ meter }: Transaction, { outcome }: Outcomes.Ending): void => {
  if (meter.largestPageBytes === 0) meter.note(Limits.outcome, outcome.json.length)
}

const runHandler = (
  call: Call,
  draft: Draft,
  { hasSlot = false, stopAt }: Pick<Options, "hasSlot" | "stopAt"> = {}
): Effect.Effect<Ran> => {
  const { host, pausing, random } = call.node
  let tx: Transaction
  const running = ownRun(
    {
      host,
      name: call.service._tag,
      pageMaxBytes: call.retries.pageMaxBytes,
      holding: call.holding
    },
    (own) => {
      tx = new Transaction(own, draft, { random, sent: call, hasSlot, stopAt })
      return tx.provide(call.handler, call.user.addTo(call.context))
    }
  )
  return Effect.map(Effect.exit(running), (exit) => {
    if (tx.run.hasPaused) pausing.add(call.service)
    else if (tx.stoppedAt === undefined) pausing.delete(call.service)
    return { tx, exit: tx.end(Outcomes.withOwnResult(call.service, exit)) }
  })
}

const commitInTurn = (round: Round, ending: Outcomes.Ending, tx: Transaction): ReplyOrRetry => {
  const { call } = round
  const { hotKeys, sharing } = call.node
  const read = hotKeys.readBy(tx)
  const written = hotKeys.writtenBy(tx)
  // Its reads are probably outdated when it has waited.
  if (read.length > 0) return retry(call, "queued", read)
  const sharedKey = sharing.admits(call) && written.find(sharing.isShared)
  if (sharedKey) return share(round, sharedKey)
  const waiting = hotKeys.beforeWrites(call.turn, tx)
  return Effect.flatMapEager(waiting, () => round.commit(round, ending, tx))
}

/** Runs the handler again, in the next group of those that wait for the hot `key`. */
const share = (round: Round, key: string): ReplyOrRetry => {
  const { call } = round
  const { host, sharing } = call.node
  const run = (draft: Draft) => host.timeshare.within(taskIn(call.context), runHandler(call, draft))
  return sharing.join({ round, key, run })
}

/** Retries by callers would read again and again, and so slow down the commits that make room. */
const awaitMemory = (call: Call): ReplyOrRetry =>
  Effect.timeoutOrElse(Effect.andThen(call.turn.release, call.holding!.awaitTurn()), {
    duration: timeoutOf(call) / 2,
    orElse: () => onFault(call, noRoom)!
  }).pipe(Effect.andThen(retry(call, "memory")))

/**
 * Stores no outcome, so that the key works after a new login. An earlier attempt has read the session too, and so
 * cannot commit later. If it has committed, perhaps as the logout itself, the next round finds its outcome.
 */
const rejectEndedSession = (call: Call, exit: Exit.Exit<unknown, unknown>): ReplyOrRetry => {
  if (call.retries.hasLookupFailed) return Effect.succeed(exit)
  call.retries.hasLookupFailed = true
  return Effect.andThen(catchUp(call), retry(call, "stale"))
}

/** Runs the handler again even if no default was missing, because another node may just have stored them. */
const addDefaults = (round: Round, candidates: Candidates): ReplyOrRetry => {
  const { node, retries, turn } = round.call
  const storing = Effect.andThen(turn.release, storeDefaults(node.documents, candidates))
  const noted = Effect.map(storing, (hasStored) => (retries.hasAllDefaults = !hasStored))
  return retryAfter(round, noted as Effect.Effect<unknown, WriteError>)
}

/** Retries once this node has applied `change`, which the mutation needs before it can commit. */
const retryAfter = (round: Round, change: Effect.Effect<unknown, WriteError>): ReplyOrRetry =>
  Effect.matchEffect(change, {
    onSuccess: () => Effect.andThen(catchUp(round.call), retry(round.call, "created")),
    onFailure: (error) => onFault(round.call, error) ?? commitDefect(round, error)
  })

const alwaysRefused = ({ _tag: name }: Service.Any) =>
  new Error(
    `the database refused ${Limits.refusalsMax} commits of ${name}; read what its writes depend on, so that it waits for its turn`
  )
