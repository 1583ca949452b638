/** Stores the results of a persisted message's blocks in its request. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { ResultUnreadable } from "../errors/ClusterError.ts"
import { getLocal, type Request, Requests } from "../storage/collections.ts"
import { describeRequest, receiptKeyOf, shorten } from "../storage/envelopes.ts"
import { resultOf } from "../transact/block.ts"
import type { Receipt } from "../transact/commit.ts"
import { additionOf, resultIn } from "../transact/receipts.ts"
import { type FindWork, type Node, once, pause } from "../transact/work.ts"
import { abandon, CurrentMessage, describeType, type Message } from "./entities.ts"
import { updateOf } from "./requestUpdates.ts"

export const findMessage: FindWork = (node, context) => {
  const message = Context.get(context, CurrentMessage)
  if (message === undefined) return undefined
  return {
    fence: () => fenceOfMessage(node, message),
    transact: (block, commit) => {
      const stored = commit(ofMessage(node, message, block.name))
      const result = Effect.flatMap(stored, (text) => resultOf(block, text))
      return Effect.catchDefect(once(message.used, block.name, result), (defect) =>
        defect instanceof ResultUnreadable ? holdMessage(node, message, defect) : Effect.die(defect)
      )
    }
  }
}

/** What the receipts and the fences of a message share. */
const accessToMessage = ({ database, ownership }: Node, message: Message, caller: string) => {
  const owner = `the ${describeType(message.entityType)}`
  const get = Effect.gen(function* () {
    const found = yield* getLocal<Request>(database, Requests.collection, message.id)
    const checks = ownership.fence(message.shard)
    if (checks === undefined) return yield* abandon
    if (found?.document.isPending !== true)
      return yield* Effect.die(
        new Error(
          `${caller} needs a message that is stored and has no reply yet, but ${message.tag} of ${owner} is none; annotate it with ClusterSchema.Persisted, and let the handler wait for the block`
        )
      )
    return { found, checks }
  })
  // Effect lets a handler run on when its runner stops, but no stop should wait for room.
  const onFull = (isWaiting: boolean) =>
    isWaiting && ownership.isLeaving() ? abandon : Effect.void
  return { get, shared: { owner, pause, isLeased: Effect.sync(ownership.isLeaseLive), onFull } }
}

const ofMessage = (node: Node, message: Message, name: string): Receipt => {
  const { get, shared } = accessToMessage(node, message, "transact")
  const key = receiptKeyOf(name)
  let current: Effect.Success<typeof get>
  return {
    ...shared,
    find: Effect.map(get, (got) =>
      resultIn((current = got).found.document, key, message.isRetry === true)
    ),
    writesOf: (text) =>
      Effect.map(
        additionOf(`a message of ${shared.owner}`, current.found, key, text),
        ({ changes, isNew }) => [
          ...current.checks,
          updateOf(current.found, { ...changes, if: { isPending: true, ...isNew } })
        ]
      )
  }
}

const fenceOfMessage = (node: Node, message: Message): Receipt => {
  const { get, shared } = accessToMessage(node, message, "checkpoint")
  let current: Effect.Success<typeof get>
  return {
    ...shared,
    fenceOf: "checkpoint",
    find: Effect.map(get, (got) => void (current = got)),
    writesOf: () => Effect.succeed(current.checks)
  }
}

/** Lets a message wait for a release that can read its receipt (WF12). Ends when this node no longer has it. */
const holdMessage = Effect.fnUntraced(function* (
  { database, ownership }: Node,
  message: Message,
  why: Error
) {
  const held = { state: "waiting", cause: shorten(why.message) }
  while (ownership.fence(message.shard) !== undefined) {
    const found = yield* getLocal<Request>(database, Requests.collection, message.id)
    if (found?.document.isPending !== true) return yield* Effect.die(why)
    if (found.document.held === undefined) {
      yield* Effect.logWarning(
        `${describeRequest(found.document)} waits for a release that can read it: ${held.cause}`
      )
      const marking = updateOf(found, { set: { held }, if: { isPending: true } })
      yield* Effect.ignore(database.documents.execute(marking))
    }
    yield* pause(1000)
  }
  return yield* abandon
})
