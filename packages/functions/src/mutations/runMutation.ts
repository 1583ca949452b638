/**
 * Serves a mutation in rounds, until its idempotency key has an outcome (`outcomes.ts`). Each round runs the handler in
 * a `Transaction`. `pure/BeginPolicy.ts` decides where, and `pure/EndPolicy.ts` how it commits, or why it runs again.
 *
 * - A **serial** round runs on the leader, on the state at the end of its log, and joins the next entry. It cannot
 *   conflict. If its handler pauses, the same run continues as an optimistic round. If it pauses only to load
 *   documents from an engine, it instead runs again, from the cache.
 * - An **optimistic** round may run on a stale replica, because its commit validates its reads (`commit.ts`). A failure
 *   or a defect commits without reads, so it must come from a state that was current during the request.
 *
 * A failure is committed at all because an earlier attempt with the same key may still be on its way into the log, and
 * must then lose (FN2).
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { dryRun } from "@distri/store/apply/Draft"
import { nameOf } from "@distri/store/apply/mutations"
import * as Language from "@distri/store/command/Language"
import type { State } from "@distri/store/state/State"
import type { ExternalSlots } from "@distri/database/node/writes/externalSlots"
import type { Slot } from "@distri/database/node/replica/speculation"
import { DeadlineExceeded, type RpcError } from "@distri/rpc/request/RpcError"
import { InvalidPayload, keyReused } from "@distri/rpc/request/InvalidPayload"
import { WrappedRpcError } from "@distri/rpc/server/serverCodecs"
import { taskIn } from "@distri/rpc/admission/task"
import * as Position from "@distri/rpc/request/Position"
import { CurrentRequest } from "@distri/rpc/request/RequestContext"
import type * as Service from "@distri/rpc/service/Service"
import type { Options } from "../transaction/Transaction.ts"
import { type Call, type ReplyOrRetry, RetryState, type Round } from "./call.ts"
import { commitDefect, onFault } from "./commit.ts"
import type { Serve } from "../definition.ts"
import { endOptimistic, endSerial } from "./endRun.ts"
import * as Fence from "./fence.ts"
import { fresh, freshUser } from "../access/fresh.ts"
import { keyOfRead } from "./hotKeys.ts"
import * as Limits from "../limits.ts"
import { Mutations } from "./mutations.ts"
import * as Outcomes from "./outcomes.ts"
import { decide } from "./pure/BeginPolicy.ts"
import { isRange } from "./pure/Contention.ts"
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
  const { holding, id, turn } = call
  if (id.place.seq > 0 || request.isKeyGenerated || request.idempotencyKey === undefined)
    node.host.noteGeneratedKey(nameOf(id.place.key))
  const reply = turn.retry(() => beginRound(call), node.hotKeys.thenCatchUp)
  return holding ? Effect.onExit(reply, () => Effect.sync(() => holding.release())) : reply
}

const beginRound = (call: Call): ReplyOrRetry => {
  const { context, node, retries, service, turn } = call
  const { host } = node
  const { externalSlots } = host
  const isFirstRound = ++retries.rounds === 1
  const step = decide({
    slots: externalSlots?.isOpen() ? "engine" : host.isFollower?.() === false ? "leader" : "none",
    isFirstRound,
    hasTurn: turn.isTaken,
    wouldLeaveSerial: retries.hasLeftSerial || node.pausing.has(service),
    lostSlots: retries.lostSlots
  })
  switch (step) {
    case "TakeLeaderSlot": {
      // The fair queue runs the handlers of one tick back to back, which keeps their code in the CPU's caches.
      const queued = host.timeshare.enqueue(taskIn(context), /* mayRest */ isFirstRound)
      return Effect.flatMap(queued, () => beginSerial(call, host.takeSlot()))
    }
    case "AwaitEngineSlot":
      return beginExternal(call, externalSlots!)
    case "AwaitEngineSlotIfCached":
      return node.cacheMisses.admits(service)
        ? beginExternal(call, externalSlots!)
        : beginOptimistic(call)
    case "RunOptimistic":
      return beginOptimistic(call)
  }
}

/** The commit verifies that the call's keys are unused. It would fail for all of its calls, so a doubt is settled first. */
const beginExternal = (call: Call, slots: ExternalSlots): ReplyOrRetry => {
  const { context, id, node, position, retries, service, turn } = call
  const { timeshare } = node.host
  const task = taskIn(context)
  const mayRest = retries.rounds === 1
  if (turn.isExclusive && turn.keys.some(isRange)) node.cacheMisses.onCompeted(service)
  const keepsSlot = node.cacheMisses.keepsSlot(service) && !timeshare.isOfHeavyUser(task)
  const waiting = Effect.andThen(
    timeshare.enqueue(task, mayRest),
    slots.awaitSlot(
      () => timeshare.isBulk(task),
      retries.loadingRuns > 0 && retries.lostSlots === 0,
      keepsSlot
    )
  )
  // Many calls pass the fair queue before the first has run, so their user may have become heavy since (FA2).
  const serial: ReplyOrRetry = Effect.flatMap(waiting, (slot) =>
    mayRest && timeshare.isOfHeavyUser(task)
      ? serial
      : timeshare.within(
          task,
          Effect.suspend(() => beginSerial(call, slot, keepsSlot))
        )
  )
  const isNew =
    retries.rounds === 1 ? id.place.seq !== 0 && slots.guessesKeys() : !retries.mayCommitLate
  if (isNew) return serial
  return Effect.flatMap(recall(call), (known) =>
    Outcomes.statusOf(known, id)._tag === "Open" && !(position && Fence.isUsed(known, position))
      ? serial
      : replayOrRun(call, known)
  )
}

const beginSerial = (call: Call, slot: Slot | undefined, keepsSlot = false): ReplyOrRetry => {
  const { id, position } = call
  // Only committed outcomes and fences may be reported, so the optimistic round deals with those.
  if (slot === undefined || Outcomes.statusOf(slot.draft.state, id)._tag !== "Open")
    return beginOptimistic(call)
  const fence = position ? Fence.next(slot.draft.state, position) : []
  if (fence === undefined) return beginOptimistic(call)
  const round = { call, fence }
  const { external } = slot
  const stopAt = external && !keepsSlot ? stopIfQueued(call) : undefined
  const running = runHandler(call, slot.draft, { hasSlot: true, external, stopAt })
  return Effect.flatMap(running, (run) => {
    const { readingMs, task } = run.tx.meter
    if (keepsSlot && readingMs !== undefined) call.node.host.timeshare.chargeHold(task, readingMs)
    return endSerial(round, slot, run)
  })
}

/**
 * Stops a run at its first load if another call has a turn for one of its searches, such as for the head of a queue.
 * That call will change the search's result, and with it the documents that this one needs.
 */
const stopIfQueued = ({ node, turn }: Call): Options["stopAt"] => {
  let hasChecked = turn.isTaken
  return (_, tx) => {
    if (hasChecked || tx.meter.readingMs === undefined) return false
    hasChecked = true
    return node.hotKeys.reservedSearches(tx).length > 0
  }
}

const beginOptimistic = (call: Call): ReplyOrRetry => {
  const { id, node, retries } = call
  // A generated key is nearly always new, and the commit detects a reused key. So the first round queries no engine.
  if (retries.rounds === 1 && id.place.seq !== 0) return replayOrRun(call, node.host.current())
  return Effect.flatMapEager(recall(call), (known) => replayOrRun(call, known))
}

const recall = ({ id, node: { host }, position, retries }: Call) => {
  const fenceKeys = position ? [Fence.keyOf(position)] : []
  return Outcomes.recall(host, host.current(), id, retries.mayCommitLate, fenceKeys)
}

/** `known` contains the stored outcomes for the call's keys. */
const replayOrRun = (call: Call, known: State): ReplyOrRetry => {
  const { id, node, position } = call
  const service = call.service._tag
  const status = Outcomes.statusOf(known, id)
  if (status._tag !== "Open") {
    const ended =
      status._tag === "Ended"
        ? status
        : Outcomes.findEarlier(known, id, call.service, call.payload())
    return ended
      ? Effect.succeed(replay(call, ended.outcome))
      : reject(new InvalidPayload({ service, issue: keyReused }))
  }
  const state = node.host.current()
  if (state.language < Language.floor) return enableFloor(call)
  const fence = position ? Fence.next(known, position) : []
  if (fence === undefined) return reject(new DeadlineExceeded({ service, started: false }))
  return runOptimistic({ call, fence }, state)
}

const reject = (error: RpcError) => Effect.fail(new WrappedRpcError(error))

/**
 * Starts the round again afterwards: until then, a node of 0.6.0 may commit the call in the way of language 2, which
 * this commit would not notice. No handler has run, so it does not count as a retry.
 */
const enableFloor = (call: Call): ReplyOrRetry =>
  Effect.matchEffect(call.node.host.enableLanguageFloor, {
    onSuccess: () => Effect.succeed({ keys: undefined }),
    onFailure: (error) => onFault(call, error)!
  })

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
