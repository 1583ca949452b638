/**
 * Serves a mutation in *rounds*, until its idempotency key has an outcome (`outcomes.ts`). Each runs the handler
 * (`Transaction.ts`), and commits (`commit.ts`).
 *
 * The handler runs on the replica as it is, because the commit validates its reads. A failure or a defect
 * commits without reads, so it must have run on a state that was current during the request. It is committed
 * because an earlier attempt with the same key may still be on its way into the log, and must then lose (FN2).
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { type Draft, dryRun } from "@distri/store/apply/Draft"
import type { Mutation } from "@distri/store/command/Command"
import type { State } from "@distri/store/state/State"
import { copy } from "@distri/store/value/Copy"
import type { Retry, Turn } from "../../database/caller/internal/transaction/turns.ts"
import type { WriteError } from "../../database/protocol/DatabaseError.ts"
import type { Holding } from "../../log/ExternalDocuments.ts"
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
import { catchUp, commit, commitDefect, onFault, timeoutOf } from "./commit.ts"
import type { Serve } from "../internal/definition.ts"
import { addPrerequisites, canCommit } from "../transaction/batch.ts"
import * as Fence from "./fence.ts"
import { fresh, type FreshUser, freshUser } from "../access/fresh.ts"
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

/** One request, on this node. */
export interface Call {
  readonly service: Service.Any
  readonly id: Outcomes.CallId
  readonly payload: () => unknown
  readonly user: FreshUser
  readonly handler: Effect.Effect<unknown, unknown>
  readonly context: Context.Context<never>
  readonly node: Mutations["Service"]
  readonly turn: Turn
  /** Lasts through the commit, which keeps the draft, and loads the reads again. */
  readonly holding: Holding | undefined
  readonly position: Position.Position | undefined
  fence: ReadonlyArray<Mutation>
  commit: (call: Call, ending: Outcomes.Ending, tx?: Transaction) => Round
  rounds: number
  refusals: number
  /** Set once its outcome was too large with longer pages. */
  pageMaxBytes?: number
  /** Whether it may share a log entry with the mutations that it conflicts with. */
  mayShare: boolean
  /** Whether it has met a conflict or a hot key. */
  isContended: boolean
  /** Whether the replica has all that was acknowledged before the request began. */
  isCurrent: boolean
  /** A commit had a refusal that no key keeps. The log may hold a second copy of it, which may have none. */
  mayCommitLate: boolean
  /** Whether the lookup of its user has failed before. */
  wasTurnedAway?: boolean
  /** Whether a search for missing defaults has found none to store. */
  hasAllDefaults?: boolean
}

/** Ends with the reply, or asks for another round. */
export type Round = Effect.Effect<Effect.Effect<unknown, unknown> | Retry, WrappedRpcError>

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
    fence: [],
    commit,
    rounds: 0,
    refusals: 0,
    mayShare: true,
    isContended: false,
    isCurrent: false,
    mayCommitLate: false
  }
  const { holding, turn } = call
  const reply = Invited.serve(
    call,
    turn.retry(() => round(call))
  )
  return holding ? Effect.onExit(reply, () => Effect.sync(() => holding.release())) : reply
}

const round = (call: Call): Round => {
  const { id, mayCommitLate, node, position } = call
  // A key that its client has generated is nearly always new. If not, the commit tells, so an engine is asked later.
  const mayBeKnown = ++call.rounds > 1 || id.place.seq === 0
  if (!mayBeKnown) return runIfOpen(call, node.host.current())
  const ofFence = position ? [Fence.keyOf(position)] : []
  const recalling = Outcomes.recall(node.host, node.host.current(), id, mayCommitLate, ofFence)
  return Effect.flatMapEager(recalling, (known) => runIfOpen(call, known))
}

/** `known` has the keys of the call. */
const runIfOpen = (call: Call, known: State): Round => {
  const { id, node, position } = call
  const service = call.service._tag
  const status = Outcomes.statusOf(known, id)
  if (status._tag === "Ended") return Effect.succeed(replay(call, status.outcome))
  if (status._tag === "KeyReused") return refuse(new InvalidPayload({ service, issue: keyReused }))
  const state = node.host.current()
  if (state.language < 3) return Legacy.round(call, known, () => runAttempt(call, state))
  const fence = position ? Fence.next(known, position) : []
  if (fence === undefined) return refuse(new DeadlineExceeded({ service, started: false }))
  call.fence = fence
  return runAttempt(call, state)
}

const refuse = (error: RpcError) => Effect.fail(new WrappedRpcError(error))

const runAttempt: (call: Call, state: State) => Round = Effect.fnUntraced(function* (call, state) {
  const { node, service, turn } = call
  const { hotKeys, sharing } = node
  if (call.refusals >= Limits.refusalsMax) return yield* commitDefect(call, alwaysRefused(service))
  const draft = dryRun(state, node.clock.currentTimeMillisUnsafe())
  const stopAt: Options["stopAt"] = (read) =>
    hotKeys.concern(turn) && hotKeys.isHot(keyOfRead(read)) && sharing.admits(call)
  const { tx, exit } = yield* runHandler(call, draft, stopAt)
  if (tx.stoppedAt !== undefined) return yield* share(call, keyOfRead(tx.stoppedAt))
  if (tx.overloaded === noRoom) return yield* awaitMemory(call)
  if (tx.overloaded !== undefined) return yield* onFault(call, tx.overloaded)!
  const redirected = Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined
  if (redirected instanceof Redirect)
    return redirect(redirected.reason, { started: redirected.started || call.mayCommitLate })
  if (hasSessionEnded(exit)) return yield* turnAway(call, exit)
  const incomplete = tx.missingDefaults(exit)
  if (incomplete && !call.hasAllDefaults) return yield* addDefaults(call, incomplete)

  const ending = Outcomes.encode(service, call.id, exit)
  const { largestPageBytes } = tx.meter
  if (largestPageBytes === 0) tx.meter.note(Limits.outcome, ending.outcome.json.length)
  else if (ending.isTooLarge) {
    // Only now, because a handler that does not return its pages needs no short ones.
    call.pageMaxBytes = Math.min(largestPageBytes / 2, Limits.outcome.max * 0.75)
    return yield* retry(call, "page")
  }
  const hasSucceeded = ending.outcome.kind === "success"
  if (hasSucceeded && canCommit(tx))
    return yield* (hotKeys.concern(turn) ? commitInTurn : call.commit)(call, ending, tx)
  if (hasSucceeded && tx.writes.length > 0) return yield* prepare(call, tx)
  // Nothing is written, and no read is validated.
  if (!call.isCurrent && (yield* catchUp(call)) !== state) return yield* retry(call, "stale")
  return yield* call.commit(call, ending)
})

const runHandler = (call: Call, draft: Draft, stopAt?: Options["stopAt"]) => {
  const { host, random } = call.node
  let tx: Transaction
  const running = ownRun(
    { host, name: call.service._tag, pageMaxBytes: call.pageMaxBytes, holding: call.holding },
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

const commitInTurn = (call: Call, ending: Outcomes.Ending, tx: Transaction): Round => {
  const { hotKeys, sharing } = call.node
  const read = hotKeys.readBy(tx)
  const written = hotKeys.writtenBy(tx)
  call.isContended ||= read.length + written.length > 0
  // Its reads are probably outdated when it has waited.
  if (read.length > 0) return retry(call, "queued", read)
  const sharedKey = sharing.admits(call) && written.find(sharing.isShared)
  if (sharedKey) return share(call, sharedKey)
  const waiting = hotKeys.beforeWrites(call.turn, tx)
  return Effect.flatMapEager(waiting, () => call.commit(call, ending, tx))
}

/** Runs the handler again, in the next group of those that wait for the hot `key`. */
const share = (call: Call, key: string): Round => {
  call.isContended = true
  const { host, sharing } = call.node
  const run = (draft: Draft) => host.timeshare.within(taskIn(call.context), runHandler(call, draft))
  return sharing.join({ call, key, run })
}

/** Retries by callers would read again and again, and so slow down the commits that make room. */
const awaitMemory = (call: Call): Round =>
  Effect.timeoutOrElse(Effect.andThen(call.turn.release, call.holding!.awaitTurn()), {
    duration: timeoutOf(call) / 2,
    orElse: () => onFault(call, noRoom)!
  }).pipe(Effect.andThen(retry(call, "memory")))

/**
 * Stores no outcome, so that the key works after a new login. An earlier attempt has read the session too, and so
 * cannot commit later. If it has committed, perhaps as the logout itself, the next round finds its outcome.
 */
const turnAway = (call: Call, exit: Exit.Exit<unknown, unknown>): Round => {
  if (call.wasTurnedAway) return Effect.succeed(exit)
  call.wasTurnedAway = true
  return Effect.andThen(catchUp(call), retry(call, "stale"))
}

const prepare = (call: Call, tx: Transaction): Round =>
  Effect.matchEffect(addPrerequisites(tx, call.node.documents), {
    onSuccess: () => Effect.andThen(catchUp(call), retry(call, "created")),
    onFailure: (error) => onFault(call, error) ?? commitDefect(call, error)
  })

/** Runs the handler again even if it finds none, because another node may just have stored them. */
const addDefaults = (call: Call, candidates: Candidates): Round =>
  Effect.matchEffect(
    Effect.andThen(call.turn.release, storeDefaults(call.node.documents, candidates)),
    {
      onSuccess: (hasStored) => {
        call.hasAllDefaults = !hasStored
        return Effect.andThen(catchUp(call), retry(call, "created"))
      },
      onFailure: (error) => onFault(call, error as WriteError) ?? commitDefect(call, error)
    }
  )

const alwaysRefused = ({ _tag: name }: Service.Any) =>
  new Error(
    `the database refused ${Limits.refusalsMax} commits of ${name}; read what its writes depend on, so that it waits for its turn`
  )
