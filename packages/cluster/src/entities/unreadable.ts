/** What a caller, and a run that calls, do with a reply that this release cannot read (WF12). */
import * as Cause from "effect/Cause"
import type { MalformedMessage } from "effect/cluster/ClusterError"
import * as Message from "effect/cluster/Message"
import type { MessageStorage } from "effect/cluster/MessageStorage"
import * as Reply from "effect/cluster/Reply"
import * as Snowflake from "effect/cluster/Snowflake"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import type * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import * as Workflow from "effect/workflow/Workflow"
import { ResultUnreadable, WorkDeleted } from "../errors/ClusterError.ts"
import { currentInstance } from "../storage/currentWork.ts"
import { CurrentReplay } from "../workflows/replay.ts"
import type { MessageReads } from "./messageReads.ts"

type Storage = MessageStorage["Service"]
type Outgoing = Message.OutgoingRequest<Rpc.Any>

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

/** The second is Effect's defect for a message whose shard this node owns, but not its handler. */
const isOfOtherRelease = (defect: unknown): defect is Error =>
  defect instanceof ResultUnreadable ||
  (defect instanceof Error && /^Entity type '.*' not registered$/.test(defect.message))

/** Suspends the current run if `effect` meets a stored result that it cannot read, or an unknown entity. */
export const suspendIfUnreadable = <A, E, R>(
  effect: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.catchDefect(
    effect,
    Effect.fnUntraced(function* (defect) {
      const instance = yield* currentInstance
      const replay = yield* Effect.serviceOption(CurrentReplay)
      if (!isOfOtherRelease(defect) || instance === undefined || Option.isNone(replay))
        return yield* Effect.die(defect)
      replay.value.halt(defect.message)
      return yield* Workflow.suspend(instance)
    })
  )
