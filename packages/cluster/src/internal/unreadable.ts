/**
 * Lets a run wait whose stored results this release cannot read (WF12).
 *
 * `engine.ts` suspends such a run, and its reply is stored with a hold that names this process. Each other process
 * that gets the run's shard replays the run once.
 */
import type { MalformedMessage } from "effect/cluster/ClusterError"
import * as Message from "effect/cluster/Message"
import type { MessageStorage } from "effect/cluster/MessageStorage"
import * as Reply from "effect/cluster/Reply"
import * as Snowflake from "effect/cluster/Snowflake"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import * as Workflow from "effect/workflow/Workflow"
import { ResultUnreadable, WorkDeleted } from "../ClusterError.ts"
import type { Request } from "./collections.ts"
import type { UnreadableRuns } from "./engine.ts"
import type { MessageReads } from "./messageReads.ts"
import { describeRequest, isRun, makeIsNew, shorten } from "./envelopes.ts"
import type { Ownership } from "./runnerStorage.ts"
import type { Runs } from "./runs.ts"

type Storage = MessageStorage["Service"]
type Outgoing = Message.OutgoingRequest<Rpc.Any>

/** The hold that is stored with the final reply of a request. */
export const CurrentHold = Context.Reference<Request["held"]>("@distri/cluster/Hold", {
  defaultValue: () => undefined
})

const nameOf = ({ envelope }: Outgoing) => `${envelope.address.entityType}.${envelope.tag}`

/** Gives a caller a defect of its own if its reply cannot be read, or if its request was deleted. */
export const guardReads = (
  storage: Storage,
  reads: MessageReads
): Pick<Storage, "saveRequest" | "repliesFor"> => ({
  saveRequest: (message) =>
    Effect.catchTag(storage.saveRequest(message), "MalformedMessage", (error) =>
      // If the request itself can be encoded, the error is about the reply that its duplicate has.
      Effect.andThen(
        Message.serializeEnvelope(message),
        Effect.die(new ResultUnreadable({ what: nameOf(message as never), issue: issueOf(error) }))
      )
    ),
  repliesFor: Effect.fnUntraced(function* (iterable) {
    const messages = new Map(Array.from(iterable, (each) => [each.envelope.requestId, each]))
    const replies = (yield* storage.repliesFor(messages.values())).map((reply) => {
      const what = nameOf(messages.get(reply.requestId) as never)
      // A defect that was stored is decoded as a plain error.
      const defect =
        reply._tag === "WithExit" && Exit.isFailure(reply.exit) && Cause.squash(reply.exit.cause)
      return Schema.isSchemaError(defect)
        ? defectReply(reply.requestId, new ResultUnreadable({ what, issue: defect.message }))
        : reply
    })
    for (const { requestId } of replies) messages.delete(requestId)
    if (messages.size === 0) return replies
    const existing = yield* Effect.orDie(reads.getRequests([...messages.keys()]))
    for (const { _id } of existing) messages.delete(Snowflake.Snowflake(_id))
    const deleted = Array.from(messages, ([id, message]) =>
      defectReply(id, new WorkDeleted({ what: `the request ${nameOf(message as never)}` }))
    )
    return [...replies, ...deleted]
  }) as Storage["repliesFor"]
})

const issueOf = ({ cause }: MalformedMessage) =>
  cause instanceof Error ? cause.message : String(cause)

const defectReply = (requestId: Snowflake.Snowflake, defect: unknown) =>
  new Reply.WithExit<never>({ id: requestId, requestId, exit: Exit.die(defect) })

interface Options {
  readonly storage: Storage
  readonly reads: MessageReads
  readonly runs: Runs
  readonly ownership: Ownership
  readonly unreadable: UnreadableRuns
}

const replayEveryMs = 1000

/** Returns the storage that holds such runs, and starts replaying those that others have held. */
export const make = Effect.fnUntraced(function* (options: Options) {
  const { ownership, reads, runs, storage, unreadable } = options
  const self = yield* (yield* SecureRandom).ulid
  const isNew = makeIsNew()

  const saveReply = Effect.fnUntraced(function* (original: Reply.ReplyWithContext<Rpc.Any>) {
    const { id, requestId } = original.reply
    const [request] = yield* Effect.orDie(reads.getRequests([requestId]))
    const cause = request && unreadable.get(request.entity)
    if (cause === undefined || !isRun(request!)) return yield* storage.saveReply(original)
    if (isNew(cause))
      yield* Effect.logWarning(
        `${describeRequest(request!)} waits for a release that can replay it: ${cause}`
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
  yield* replayHeld.pipe(
    Effect.ignore,
    Effect.delay(replayEveryMs),
    Effect.forever,
    Effect.forkScoped
  )

  return {
    ...storage,
    saveReply: (reply) =>
      unreadable.size === 0 ? storage.saveReply(reply) : saveReply(reply as never)
  } satisfies Storage as Storage
})
