/** Enforces the option `limit` for the whole cloud: finds the keys of a call, and has `makeDecide` count it. */
import * as Arr from "effect/Array"
import * as Fiber from "effect/Fiber"
import * as FiberSet from "effect/FiberSet"
import { memoize } from "effect/Function"
import * as SubscriptionRef from "effect/SubscriptionRef"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { Database } from "@distri/database/node/Database"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import * as KeyedOutcomes from "@distri/functions/mutations/keyedOutcomes"
import * as Outcomes from "@distri/functions/mutations/outcomes"
import { Keyring } from "@distri/functions/Keyring"
import { keyDigest } from "@distri/rpc/base/keyDigest"
import { millisOf } from "@distri/rpc/base/millisOf"
import type { Identity } from "@distri/rpc/request/Access"
import { mayVouch } from "@distri/rpc/server/intercept"
import {
  addressHeader,
  type CountCall,
  isByAddress,
  type Limit,
  Limiter,
  listOf
} from "@distri/rpc/service/Limit"
import { redirect, type Request } from "@distri/rpc/request/RequestContext"
import { TooManyCalls } from "@distri/rpc/request/RpcError"
import * as Service from "@distri/rpc/service/Service"
import { describe } from "@distri/rpc/base/Verdict"
import { NodeTable, type NodeView } from "@distri/rpc/nodes/NodeTable"
import * as Tallies from "./tallies.ts"
import { NodeRequests } from "../node/NodeRequests.ts"
import { ranked } from "../node/Rank.ts"
import { readyNodes } from "../node/runningNodes.ts"
import type { NodePart, NodeSetup } from "../node/NodePart.ts"

export const part = ({ node }: NodeSetup): NodePart => ({
  provides: Layer.effect(
    Limiter,
    Effect.gen(function* () {
      const { host } = yield* Database
      const keyring = yield* Keyring
      const decide = yield* makeDecide(node)
      return (service, limits) => countCalls(service, listOf(limits), decide, host!, keyring)
    })
  )
})

const countCalls = (
  service: Service.Any,
  limits: ReadonlyArray<Limit>,
  decide: Tallies.Decide,
  host: FunctionHost,
  keyring: Keyring
): CountCall => {
  const name = service._tag
  const counts = countsOf(name, limits)
  const { isUserOptional, kind } = Service.optionsOf(service)
  const isMutation = kind === "mutation"
  let hasWarned = false

  return Effect.fnUntraced(function* (payload, request, identity, userId) {
    const { idempotencyKey, sent } = request
    const callId =
      isMutation && idempotencyKey !== undefined
        ? Outcomes.callIdOf(
            service,
            payload,
            sent ? { idempotencyKey, sent } : { idempotencyKey },
            userId,
            keyring
          )
        : undefined
    // Middleware could change the payload in place.
    if (callId && service.middlewares.size === 0)
      Outcomes.noteCallId({ id: callId, request, payload, userId })
    const hasEnded = () =>
      Effect.mapEager(
        Outcomes.recall(host, host.current(), callId!),
        (state) => Outcomes.statusOf(state, callId!)._tag === "Ended"
      )
    if (callId && (yield* hasEnded())) return
    const address = addressOf(service, request, identity)
    const origin = address ?? (identity._tag === "Client" ? identity.id : identity._tag)
    const id = callId ? KeyedOutcomes.macOf(callId) : ""
    let retryAfterMs = 0
    for (const { by, calls, guestKeyOf, keyOf, perMs } of counts) {
      const isGuest = !by && isUserOptional && userId === undefined
      const key = isGuest ? guestKeyOf(origin) : keyOf(payload, userId, origin)
      retryAfterMs = yield* decide(key, { calls, perMs, id })
      if (retryAfterMs === 0) continue
      if ((isGuest || by === "address") && address === undefined && !hasWarned) {
        hasWarned = true
        yield* warnOfNoAddress(name)
      }
      break
    }
    if (retryAfterMs === 0) return
    if (callId) {
      // This replica may lack the outcome of an earlier attempt (RT3).
      yield* host.latest.pipe(Effect.catch(({ message }) => redirect(message)))
      if (yield* hasEnded()) return
    }
    return yield* new TooManyCalls({ service: name, retryAfterMs })
  })
}

/**
 * The limits in the order in which they count a call, until one refuses it (RT11). So a blocked address uses up
 * nothing of an account, nor a burst the calls of a day.
 */
const countsOf = (name: string, limits: ReadonlyArray<Limit>) =>
  limits
    .map((limit) => ({ ...limit, isAddress: isByAddress(limit), perMs: millisOf(limit.per) }))
    .toSorted((one, other) => +other.isAddress - +one.isAddress || one.perMs - other.perMs)
    .map(({ by, calls, isAddress, perMs }, at, all) => {
      const rank =
        at - all.findIndex((each) => each.isAddress === isAddress && each.perMs === perMs)
      // No two limits share a key. A limit keeps the key that it has alone, if it is the first of its kind.
      const suffix = isAddress ? ["address", rank] : rank > 0 ? [rank] : []
      // With the period in the key, nodes that differ in it do not discard each other's calls.
      const digestOf = cached((key) => keyDigest(name, perMs, key ?? null, ...suffix))
      const keyOf = (payload: unknown, userId: string | undefined, origin: string) => {
        const key = by === "address" ? origin : by ? checked(name, by(payload as never)) : userId
        return digestOf(key)
      }
      // A user's id may look like an address.
      const guestKeyOf = cached((origin) => keyDigest(name, perMs, origin!, "guest", rank))
      return { by, calls, guestKeyOf, keyOf, perMs }
    })

const [cachedKeysMax, cachedLengthMax] = [5000, 128]

const cached = (digestOf: (key: string | undefined) => string) => {
  const digests = new Map<string | undefined, string>()
  return (key: string | undefined): string => {
    let digest = digests.get(key)
    if (digest !== undefined) return digest
    if (digests.size >= cachedKeysMax) digests.clear()
    digest = digestOf(key)
    if ((key?.length ?? 0) <= cachedLengthMax) digests.set(key, digest)
    return digest
  }
}

const checked = (name: string, key: unknown) => {
  if (typeof key === "string" || typeof key === "number") return String(key)
  throw new TypeError(
    `by in the limit of ${name} has to return a string or a number, and returned ${describe(key)}`
  )
}

/** The address that the caller names, if it may vouch for the service's user; without one, if it has a key (RT10). */
const addressOf = (service: Service.Any, { headers, isLocal }: Request, identity: Identity) => {
  const { user } = Service.optionsOf(service)
  const mayName = isLocal || (user ? mayVouch(identity, user.trust) : identity._tag !== "Anonymous")
  return mayName ? headers?.[addressHeader] : undefined
}

const warnOfNoAddress = (name: string) =>
  Effect.logWarning(
    `the limit by address of ${name} refused a call without an address, and all such calls of a caller share one count. A gateway names the address if its program has this limit, and its key is in the user's trust; a handler or a client has to set the header ${addressHeader}`
  )

const topic = "limits"
/** For the answer of one node, and for those of all. After that, this node decides. */
const [answerMs, answersMs] = [500, 1200]
const questionsMax = 256

type Question = readonly [key: string, calls: string, perMs: string, id: string]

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
const makeDecide = Effect.fnUntraced(function* (self: string) {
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
