/**
 * Asks the node that counts the calls of a key.
 *
 * Each key has one **counter**: the ready node whose name, with the key, has the highest hash. The node that gets
 * a call asks it, and it answers from memory (`tallies.ts`). If it does not answer, the next in that order is
 * asked. So the count is exact while the nodes agree on who is there, and needs neither a leader nor a majority.
 *
 * Every node serves as a counter, whatever services it offers. The topic, its bodies and the order of the nodes
 * are wire formats. A body is the questions of one tick, one after the other.
 */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as FiberSet from "effect/FiberSet"
import { memoize } from "effect/Function"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { NodeTable, type NodeView } from "@distri/rpc/nodes/NodeTable"
import { NodeRequests } from "../node/NodeRequests.ts"
import { ranked } from "../node/Rank.ts"
import * as Tallies from "./tallies.ts"
import { readyNodes } from "../node/runningNodes.ts"

const topic = "limits"
/** For the answer of one node, and for those of all. After that, this node decides. */
const [answerMs, answersMs] = [500, 1200]
const questionsMax = 256

type Question = readonly [key: string, calls: string, perMs: string, id: string]

export const makeDecide = Effect.fnUntraced(function* (self: string) {
  const requests = yield* NodeRequests
  const { nodes } = yield* NodeTable
  const decideHere = yield* Tallies.make()
  const ask = yield* makeAsk(requests)
  yield* requests.serve(topic, (body) =>
    Effect.forEach(Arr.chunksOf(body, 4), ([key, calls, perMs, id = ""]) =>
      Effect.map(decideHere(key, { calls: Number(calls), perMs: Number(perMs), id }), String)
    )
  )

  /** The nodes that come before this one, in the order of `key`. */
  const countersOf = (key: string) => {
    const ready = allReady(SubscriptionRef.getUnsafe(nodes))
    const order = ready.length === 1 ? ready : ranked(ready, key)
    return order.includes(self) ? order.slice(0, order.indexOf(self)) : order
  }

  const decide: Tallies.Decide = (key, call) => {
    const counters = countersOf(key)
    if (counters.length === 0) return decideHere(key, call)
    const question: Question = [key, String(call.calls), String(call.perMs), call.id]
    const answer = Effect.firstSuccessOf(counters.map((node) => ask(node, question)))
    return Effect.matchEffect(counters.length > 2 ? Effect.timeout(answer, answersMs) : answer, {
      onSuccess: (ms) => Effect.succeed(Number(ms)),
      onFailure: () => decideHere(key, call)
    })
  }
  return decide
})

const allReady = memoize((nodes: ReadonlyMap<string, NodeView>) => readyNodes(nodes))

interface Batch {
  readonly questions: Array<Question>
  readonly answers: Fiber.Fiber<ReadonlyArray<string>, unknown>
}

/** Returns the function that asks a node. The questions of one tick share a request. */
export const makeAsk = Effect.fnUntraced(function* ({
  call
}: Pick<NodeRequests["Service"], "call">) {
  // Not in the fiber of the first question, whose caller may give up.
  const fork = yield* FiberSet.makeRuntime()
  const gathering = new Map<string, Batch>()
  const open = (node: string) => {
    const sending = Effect.andThen(Effect.yieldNow, () => {
      if (gathering.get(node) === batch) gathering.delete(node)
      return Effect.timeout(call(node, topic, batch.questions.flat()), answerMs)
    })
    const batch: Batch = { questions: [], answers: fork(sending) }
    gathering.set(node, batch)
    return batch
  }
  return (node: string, question: Question) =>
    Effect.suspend(() => {
      const { answers, questions } = gathering.get(node) ?? open(node)
      const at = questions.push(question) - 1
      if (questions.length === questionsMax) gathering.delete(node)
      return Effect.map(Fiber.join(answers), (all) => all[at])
    })
})
