/** What a call inherits from the request whose handler makes it, beside the deadline, the user and the trace. */
import * as Context from "effect/Context"
import * as Hex from "effect/encoding/Hex"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { databaseKindOf } from "./serviceNames.ts"
import type { NodeTable } from "../nodes/NodeTable.ts"
import { jsonText } from "../codec/json/jsonText.ts"
import * as GeneratedKey from "../request/GeneratedKey.ts"
import { CurrentRequest, type Request } from "../request/RequestContext.ts"
import * as Sha256 from "../base/sha256.ts"
import { type CallSpec, repeatOf, type RunCall } from "./call.ts"

/** An internal option. Calls that share its object are attempts of one call, and so get the same key. */
export const sameCall = Symbol()
export interface WithSameCall {
  readonly [sameCall]?: { key?: string }
}

export const asNestedCall =
  (runCall: RunCall, { nodes }: NodeTable["Service"]): RunCall =>
  (context, given, options, decode) => {
    const outer = Context.get(context, CurrentRequest)
    const seen = { log: outer.log, version: outer.seen }
    // Handlers that wait for a call could otherwise fill the connection which that call needs.
    const spec = { ...given, countsTowardLimits: false, seen }
    const { service } = spec.request.target
    // A request to the database may combine the work of several handlers, and has its session.
    if (databaseKindOf(service) !== undefined) return runCall(context, spec, options, decode)
    const repeat = spec.repeat ?? repeatOf(SubscriptionRef.getUnsafe(nodes), service)
    const needsKey =
      repeat === "keyed" &&
      options?.idempotencyKey === undefined &&
      outer.idempotencyKey !== undefined
    if (!needsKey) return runCall(context, spec, options, decode)
    const call = (options as WithSameCall | undefined)?.[sameCall] ?? {}
    const idempotencyKey = (call.key ??= deriveKey(outer, spec))
    const derived = GeneratedKey.isIn(outer)
      ? Context.add(context, GeneratedKey.Derived, idempotencyKey)
      : context
    return runCall(derived, spec, { ...options, idempotencyKey }, decode)
  }

/** For each request, how many calls with a given hash its handler has made. */
const callCounts = new WeakMap<Request, Map<string, number>>()

/**
 * A key that the same call gets again when the outer request is retried, on any node. It depends on what the
 * call says, and not on its position, because concurrent calls may start in another order.
 */
const deriveKey = (outer: Request, { caller, request: { body, target } }: CallSpec): string => {
  const origin = [outer.service, outer.idempotencyKey, idOf(outer.user)]
  const identity = [origin, target.service, target.params, idOf(caller?.user)]
  const bytes = Sha256.of(JSON.stringify(identity), body).subarray(0, 16)
  const text = Hex.encode(bytes)
  const counts = callCounts.get(outer) ?? new Map<string, number>()
  const count = (counts.get(text) ?? 0) + 1
  callCounts.set(outer, counts.set(text, count))
  return `nested-${text}-${count}`
}

const withId = jsonText(Schema.Struct({ id: Schema.String }))

/** A retry may follow a new login, which can change any other field of the user, such as a role. */
const idOf = (user: string | undefined) => user && Result.getOrElse(withId.decode(user), () => user)
