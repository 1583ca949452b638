/**
 * Enforces the option `limit` for the whole cloud.
 *
 * Each key has one **counter**: the ready node whose name, with the key, has the highest hash. The node that gets
 * a call asks it, and it answers from memory (`tallies.ts`). If it does not answer, the next in that order is
 * asked. So the count is exact while the nodes agree on who is there, and needs neither a leader nor a majority.
 *
 * Every node serves as a counter, whatever services it offers. The topic, its bodies and the order of the nodes
 * are wire formats.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as SubscriptionRef from "effect/SubscriptionRef"
import * as Fingerprint from "@distri/store/value/Fingerprint"
import { NodeRequests } from "../NodeRequests.ts"
import { Database } from "../../database/node/Database.ts"
import type { FunctionHost } from "../../database/node/FunctionHost.ts"
import * as Outcomes from "../../functions/internal/outcomes.ts"
import { keyDigest } from "../../keyDigest.ts"
import { millisOf } from "../../millisOf.ts"
import { NodeTable } from "../../nodes/NodeTable.ts"
import { type CountCall, type Limit, Limiter } from "../../rpc/Limit.ts"
import { redirect } from "../../rpc/RequestContext.ts"
import { TooManyCalls } from "../../rpc/RpcError.ts"
import * as Service from "../../rpc/Service.ts"
import { describe } from "../../Verdict.ts"
import * as Tallies from "./tallies.ts"

const topic = "limits"
/** For the answer of one node, and for those of all. After that, this node decides. */
const [answerMs, answersMs] = [500, 1200]

export const layer = (self: string) =>
  Layer.effect(
    Limiter,
    Effect.gen(function* () {
      const { host } = yield* Database
      const decide = yield* makeDecide(self)
      return (service, limit) => countCalls(service, limit, decide, host!)
    })
  )

const makeDecide = Effect.fnUntraced(function* (self: string) {
  const requests = yield* NodeRequests
  const { nodes } = yield* NodeTable
  const decideHere = yield* Tallies.make()
  yield* requests.serve(topic, ([key = "", calls, perMs, id = ""]) =>
    Effect.map(decideHere(key, { calls: Number(calls), perMs: Number(perMs), id }), (ms) => [
      String(ms)
    ])
  )

  /** The nodes that come before this one, in the order of `key`. */
  const countersOf = (key: string) => {
    const rankOf = (node: string) => Fingerprint.of(`${node} ${key}`)
    const order = Array.from(SubscriptionRef.getUnsafe(nodes).values())
      .filter(({ info, status }) => status === "up" && info.state === "ready")
      .map(({ info }): string => info.node)
      .toSorted((one, other) => rankOf(other) - rankOf(one))
    return order.includes(self) ? order.slice(0, order.indexOf(self)) : order
  }

  const decide: Tallies.Decide = (key, call) => {
    const counters = countersOf(key)
    if (counters.length === 0) return decideHere(key, call)
    const body = [key, String(call.calls), String(call.perMs), call.id]
    const asks = counters.map((node) => Effect.timeout(requests.call(node, topic, body), answerMs))
    const answer = Effect.firstSuccessOf(asks)
    return Effect.matchEffect(asks.length > 2 ? Effect.timeout(answer, answersMs) : answer, {
      onSuccess: ([ms]) => Effect.succeed(Number(ms)),
      onFailure: () => decideHere(key, call)
    })
  }
  return decide
})

const countCalls = (
  service: Service.Any,
  { by, calls, per }: Limit,
  decide: Tallies.Decide,
  host: FunctionHost
): CountCall => {
  const name = service._tag
  const perMs = millisOf(per)
  const isMutation = Service.optionsOf(service).kind === "mutation"
  const keyOf = (payload: unknown) => {
    const key: unknown = by!(payload as never)
    if (typeof key === "string" || typeof key === "number") return String(key)
    throw new TypeError(
      `by in the limit of ${name} has to return a string or a number, and returned ${describe(key)}`
    )
  }

  return Effect.fnUntraced(function* (payload, { idempotencyKey, sent }, userId) {
    const callId =
      isMutation && idempotencyKey !== undefined
        ? Outcomes.callIdOf(service, payload, { idempotencyKey, ...(sent && { sent }) }, userId)
        : undefined
    const hasEnded = () =>
      Effect.mapEager(
        Outcomes.recall(host, host.current(), callId!),
        (state) => Outcomes.statusOf(state, callId!)._tag === "Ended"
      )
    if (callId && (yield* hasEnded())) return
    // With the period in the key, nodes that differ in it do not discard each other's calls.
    const key = keyDigest(name, perMs, by ? keyOf(payload) : (userId ?? null))
    const id = callId ? keyDigest(callId.key, callId.fingerprint).slice(0, 12) : ""
    const retryAfterMs = yield* decide(key, { calls, perMs, id })
    if (retryAfterMs === 0) return
    if (callId) {
      // This replica may lack the outcome of an earlier attempt (RL3).
      yield* host.latest.pipe(Effect.catch(({ message }) => redirect(message)))
      if (yield* hasEnded()) return
    }
    return yield* new TooManyCalls({ service: name, retryAfterMs })
  })
}
