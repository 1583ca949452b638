/** Tells the nodes which indexes and which expiry the definitions of a client have (DB65, DB88). */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { memoize } from "effect/Function"
import { CurrentRelied, type OnUse } from "@distri/database/collection/uses"
import {
  type Declared,
  declaredBy,
  MissingIndexes,
  refusalIn,
  reliedHeader
} from "@distri/database/protocol/MissingIndexes"
import { CurrentHeaders } from "@distri/rpc/request/Claims"
import * as ServiceCodec from "@distri/rpc/wire/ServiceCodec"
import type * as Service from "@distri/rpc/service/Service"
import type { CallOptions } from "@distri/rpc/calls/CallOptions"
import type { Call, CallDetailed } from "../protocol/ClientMembers.ts"

const withClaims = memoize((service: Service.Any) => ({
  [ServiceCodec.option]: { ...ServiceCodec.of(service), carriesClaims: true }
}))

/** `call`, with `CurrentRelied` as its only header. */
export const sendingRelied = <C extends Call | CallDetailed>(call: C) =>
  ((service: Service.Any, payload: never, options?: CallOptions) =>
    Effect.withFiber((fiber) => {
      const relied = fiber.getRef(CurrentRelied)
      if (relied === undefined) return (call as Call)(service, payload, options)
      const calling = (call as Call)(service, payload, {
        ...options,
        ...withClaims(service)
      } as CallOptions)
      return Effect.provideService(calling, CurrentHeaders, { [reliedHeader]: relied })
    })) as C

/** A node forgets a definition after ten minutes. */
const reportEveryNanos = 60_000_000_000n

/** Equal definitions share their reports, because a program may make them over and over. */
const keyOf = memoize((definition: Declared) => JSON.stringify(declaredBy(definition) ?? null))

/** Reports a definition in the background, so that a node logs what it misses. Only a stream waits for the reply. */
export const makeOnUse = Effect.fnUntraced(function* (call: Call) {
  const [scope, context, clock] = [
    yield* Effect.scope,
    yield* Effect.context<never>(),
    yield* Clock.Clock
  ]
  const dueNanos = new Map<string, bigint>()
  const report = (definition: Declared) =>
    call(MissingIndexes, { declared: declaredBy(definition)! }).pipe(
      Effect.catchTag(["NotAuthorized", "ServiceNotFound"], () => Effect.succeed([]))
    )

  const onUse: OnUse = ({ definition, isStream }) => {
    if (isStream && definition.expires !== undefined)
      return Effect.map(report(definition), (lacking) => refusalIn(lacking, false))
    const [key, nowNanos] = [keyOf(definition), clock.monotonicTimeNanosUnsafe()]
    if (key === "null" || (dueNanos.get(key) ?? nowNanos) > nowNanos) return undefined
    dueNanos.set(key, nowNanos + reportEveryNanos)
    // The request is no part of the caller's transaction or trace.
    Fiber.runIn(Effect.runForkWith(context)(report(definition)), scope)
    return undefined
  }
  return onUse
})
