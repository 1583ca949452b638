/**
 * Lets a run wait whose stored results this release cannot read (WF12).
 *
 * `engine.ts` suspends such a run, and its reply is stored with a hold that names this process. Each other process
 * that gets the run's shard replays the run once.
 */
import type { MessageStorage } from "effect/cluster/MessageStorage"
import * as Reply from "effect/cluster/Reply"
import * as Snowflake from "effect/cluster/Snowflake"
import * as Context from "effect/Context"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Rpc from "effect/rpc/Rpc"
import * as Workflow from "effect/workflow/Workflow"
import type { Request } from "../storage/collections.ts"
import { makeIsNew, shorten } from "../storage/envelopes.ts"
import type { MessageReads } from "../entities/messageReads.ts"
import type { Ownership } from "../leases/runnerStorage.ts"
import type { UnreadableRuns } from "./engine.ts"
import { describe, isRun } from "./envelopes.ts"
import { repeatUntil, type Switch } from "../workflows/handover.ts"
import type { Runs } from "./runs.ts"
import { movingCause } from "./runTable.ts"

type Storage = MessageStorage["Service"]

/** The hold that is stored with the final reply of a request. */
export const CurrentHold = Context.Reference<Request["held"]>("@distri/cluster/Hold", {
  defaultValue: () => undefined
})

interface Options {
  readonly reads: MessageReads
  readonly runs: Runs
  readonly ownership: Ownership
  readonly unreadable: UnreadableRuns
  readonly handover: Switch
}

const replayEveryMs = 1000

/** Returns the storage that holds such runs, and starts replaying those that others have held. */
export const make = Effect.fnUntraced(function* (storage: Storage, options: Options) {
  const { handover, ownership, reads, runs, unreadable } = options
  const self = yield* (yield* SecureRandom).ulid
  const isNew = makeIsNew()

  const saveReply = Effect.fnUntraced(function* (original: Reply.ReplyWithContext<Rpc.Any>) {
    const { id, requestId } = original.reply
    const [request] = yield* Effect.orDie(reads.getRequests([requestId]))
    const cause = request && unreadable.get(request.entity)
    if (cause === undefined || !isRun(request!)) return yield* storage.saveReply(original)
    if (cause !== movingCause && isNew(cause))
      yield* Effect.logWarning(
        `${describe(request!)} waits for a release that can replay it: ${cause}`
      )
    // Whatever the result, it is not that of the whole run: a cancelled one has not seen all its compensations.
    const exit = Exit.succeed(new Workflow.Suspended({})) as never
    const reply = new Reply.ReplyWithContext({
      ...original,
      reply: new Reply.WithExit({ id, requestId, exit })
    })
    const held = { state: "waiting", cause: shorten(cause), by: self } as const
    yield* Effect.provideService(storage.saveReply(reply), CurrentHold, held)
    unreadable.delete(request!.entity)
  })

  const replayHeld = Effect.gen(function* () {
    const due = (yield* runs.current).heldRuns.filter(({ held, run, shard }) => {
      const by = held?.get(run.requestId)?.by
      const isOfAnother = run.state === "suspended" && by !== undefined && by !== self
      return isOfAnother && ownership.fence(shard) !== undefined
    })
    yield* Effect.forEach(
      due.map(({ run }) => run),
      ({ lastReply, requestId }) =>
        storage.clearReplies(Snowflake.Snowflake(requestId), {
          expectedReplyId: Snowflake.Snowflake(lastReply ?? requestId)
        }),
      { concurrency: 16, discard: true }
    )
  })
  yield* repeatUntil(handover, replayEveryMs, replayHeld)

  return {
    ...storage,
    saveReply: (reply) =>
      unreadable.size === 0 ? storage.saveReply(reply) : saveReply(reply as never)
  } satisfies Storage as Storage
})
