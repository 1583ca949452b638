/**
 * Serves a mutation in rounds, until its idempotency key has an outcome (`outcomes.ts`). Each round runs the handler in
 * a `Transaction`. `pure/EndPolicy.ts` then decides how it commits, or why it runs again.
 *
 * - A **serial** round runs on the leader, on the state at the end of its log, and joins the next entry. It cannot
 *   conflict. If its handler pauses, the same run continues as an optimistic round.
 * - An **optimistic** round may run on a stale replica, because its commit validates its reads (`commit.ts`). A failure
 *   or a defect commits without reads, so it must come from a state that was current during the request.
 *
 * A failure is committed at all because an earlier attempt with the same key may still be on its way into the log, and
 * must then lose (FN2).
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { dryRun } from "@distri/store/apply/Draft"
import type { State } from "@distri/store/state/State"
import { InvalidPayload } from "../../rpc/codec/JsonCodec.ts"
import { WrappedRpcError } from "../../rpc/Endpoint.ts"
import { taskIn } from "../../rpc/internal/task.ts"
import { keyReused } from "../../rpc/refusedValues.ts"
import * as Position from "../../rpc/Position.ts"
import { CurrentRequest } from "../../rpc/RequestContext.ts"
import { DeadlineExceeded, type RpcError } from "../../rpc/RpcError.ts"
import type * as Service from "../../rpc/Service.ts"
import type { Options } from "../transaction/Transaction.ts"
import { type Call, type ReplyOrRetry, RetryState, type Round } from "./call.ts"
import { commit, commitDefect } from "./commit.ts"
import type { Serve } from "../internal/definition.ts"
import { endOptimistic, endSerial } from "./endRun.ts"
import * as Fence from "./fence.ts"
import { fresh, freshUser } from "../access/fresh.ts"
import { keyOfRead } from "./hotKeys.ts"
import * as Legacy from "./legacy/rounds.ts"
import * as Limits from "../internal/limits.ts"
import { Mutations } from "./mutations.ts"
import * as Outcomes from "./outcomes.ts"
import { replay } from "./retries.ts"
import { runHandler } from "./runHandler.ts"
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
  const reply = turn.retry(() => beginRound(call), node.hotKeys.thenCatchUp)
  return holding ? Effect.onExit(reply, () => Effect.sync(() => holding.release())) : reply
}

const beginRound = (call: Call): ReplyOrRetry => {
  const { context, node, retries, service, turn } = call
  const { host } = node
  retries.rounds += 1
  // In its turn, even a handler that will pause needs a slot: only that shows the writes that have yet to commit.
  const wantsSlot = turn.isTaken || !(retries.hasLeftSerial || node.pausing.has(service))
  if (!wantsSlot || retries.hasLostSlot || host.isFollower?.() !== false)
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
  const running = runHandler(call, slot.draft, { hasSlot: true })
  return Effect.flatMap(running, (run) => endSerial(round, slot, run))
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
  return Effect.flatMap(runHandler(call, draft, { stopAt }), (run) =>
    endOptimistic(round, state, run)
  )
}

const alwaysRefused = ({ _tag: name }: Service.Any) =>
  new Error(
    `the database refused ${Limits.refusalsMax} commits of ${name}; read what its writes depend on, so that it waits for its turn`
  )
