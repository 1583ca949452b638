/**
 * Serves a mutation in rounds, until its idempotency key has an outcome (`outcomes.ts`). Each round runs the handler in
 * a `Transaction`, and then commits (`commit.ts`) or retries.
 *
 * The handler may run on a stale replica, because the commit validates its reads. A failure or a defect commits
 * without reads, so it must come from a state that was current during the request. A failure is committed at all
 * because an earlier attempt with the same key may still be on its way into the log, and must then lose (FN2).
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { type Draft, dryRun } from "@distri/store/apply/Draft"
import type { State } from "@distri/store/state/State"
import { copy } from "@distri/store/value/Copy"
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
import { type Call, type ReplyOrRetry, RetryState, type Round } from "./call.ts"
import { catchUp, commit, commitDefect, onFault, timeoutOf } from "./commit.ts"
import type { Serve } from "../internal/definition.ts"
import { addPrerequisites, canCommit } from "../transaction/batch.ts"
import * as Fence from "./fence.ts"
import { fresh, freshUser } from "../access/fresh.ts"
import { type Candidates, storeDefaults } from "../corrections/missingDefaults.ts"
import { keyOfRead } from "./hotKeys.ts"
import * as Invited from "./invited.ts"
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
  const reply = Invited.serve(
    call,
    turn.retry(() => beginRound(call))
  )
  return holding ? Effect.onExit(reply, () => Effect.sync(() => holding.release())) : reply
}

const beginRound = (call: Call): ReplyOrRetry => {
  const { id, node, position, retries } = call
  const state = node.host.current()
  // A generated key is nearly always new, and the commit detects a reused key. So the first round queries no engine.
  if (++retries.rounds === 1 && id.place.seq !== 0) return replayOrRun(call, state)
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
      round ? runRound(round, state) : startOver
    )
  const fence = position ? Fence.next(known, position) : []
  if (fence === undefined) return reject(new DeadlineExceeded({ service, started: false }))
  return runRound({ call, fence, commit }, state)
}

const reject = (error: RpcError) => Effect.fail(new WrappedRpcError(error))

/** No handler has run, so this does not count as a retry. */
const startOver: ReplyOrRetry = Effect.succeed({ keys: undefined })

const runRound: (round: Round, state: State) => ReplyOrRetry = Effect.fnUntraced(
  function* (round, state) {
    const { call } = round
    const { node, retries, service, turn } = call
    const { hotKeys, sharing } = node
    if (retries.refusals >= Limits.refusalsMax)
      return yield* commitDefect(round, alwaysRefused(service))
    const draft = dryRun(state, node.clock.currentTimeMillisUnsafe())
    const stopAt: Options["stopAt"] = (read) =>
      hotKeys.concern(turn) && hotKeys.isHot(keyOfRead(read)) && sharing.admits(call)
    const { tx, exit } = yield* runHandler(call, draft, stopAt)

    // These runs have no outcome.
    if (tx.stoppedAt !== undefined) return yield* share(round, keyOfRead(tx.stoppedAt))
    if (tx.overloaded === noRoom) return yield* awaitMemory(call)
    if (tx.overloaded !== undefined) return yield* onFault(call, tx.overloaded)!
    const redirected = Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined
    if (redirected instanceof Redirect)
      return redirect(redirected.reason, { started: redirected.started || retries.mayCommitLate })
    if (hasSessionEnded(exit)) return yield* rejectEndedSession(call, exit)
    const incomplete = tx.missingDefaults(exit)
    if (incomplete && !retries.hasAllDefaults) return yield* addDefaults(round, incomplete)

    const ending = Outcomes.encode(service, call.id, exit)
    const { largestPageBytes } = tx.meter
    if (largestPageBytes === 0) tx.meter.note(Limits.outcome, ending.outcome.json.length)
    else if (ending.isTooLarge) {
      // Only now, because a handler that does not return its pages needs no short ones.
      retries.pageMaxBytes = Math.min(largestPageBytes / 2, Limits.outcome.max * 0.75)
      return yield* retry(call, "page")
    }
    const hasSucceeded = ending.outcome.kind === "success"
    if (hasSucceeded && canCommit(tx))
      return yield* (hotKeys.concern(turn) ? commitInTurn : round.commit)(round, ending, tx)
    if (hasSucceeded && tx.writes.length > 0)
      return yield* retryAfter(round, addPrerequisites(tx, node.documents))
    // Nothing is written, and no read is validated.
    if (!retries.isCurrent && (yield* catchUp(call)) !== state) return yield* retry(call, "stale")
    return yield* round.commit(round, ending)
  }
)

const runHandler = (call: Call, draft: Draft, stopAt?: Options["stopAt"]) => {
  const { host, random } = call.node
  let tx: Transaction
  const running = ownRun(
    {
      host,
      name: call.service._tag,
      pageMaxBytes: call.retries.pageMaxBytes,
      holding: call.holding
    },
    (own) => {
      tx = new Transaction(own, draft, { random, sent: call, stopAt })
      return tx.provide(call.handler, call.user.addTo(call.context))
    }
  )
  return Effect.map(Effect.exit(running), (exit) => ({
    tx,
    // The reply is encoded after the commit, and must be what the outcome says.
    exit: tx.end(Exit.map(exit, copy))
  }))
}

const commitInTurn = (round: Round, ending: Outcomes.Ending, tx: Transaction): ReplyOrRetry => {
  const { call } = round
  const { hotKeys, sharing } = call.node
  const read = hotKeys.readBy(tx)
  const written = hotKeys.writtenBy(tx)
  call.retries.isContended ||= read.length + written.length > 0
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
  call.retries.isContended = true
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
