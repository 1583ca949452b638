/**
 * Makes messages carry a value as a call does (FN30). Effect derives their JSON from the
 * schemas of a definition, so it is given a copy of each definition, with `exactJson` in the place of its schemas.
 * The storage and the transport keep the marks of that JSON.
 */
import { exactJson } from "@distri/rpc/codec/json/exactJson"
import { strictPayload } from "@distri/rpc/service/strictJson"
import type * as Entity from "effect/cluster/Entity"
import { memoize } from "effect/Function"
import type * as Rpc from "effect/rpc/Rpc"
import * as RpcSchema from "effect/rpc/RpcSchema"

const copy = <A extends object>(definition: A, changes: object): A =>
  Object.assign(Object.create(Object.getPrototypeOf(definition)), definition, changes)

/** A message may be a class, whose properties `copy` would miss. */
const ofRpc = (rpc: Rpc.AnyWithProps): Rpc.AnyWithProps => {
  const { errorSchema, payloadSchema, successSchema: success } = rpc
  return Object.assign(Object.create(rpc), {
    payloadSchema: Object.create(strictPayload(payloadSchema), {
      make: { value: payloadSchema.make.bind(payloadSchema) }
    }),
    successSchema: RpcSchema.isStreamSchema(success)
      ? RpcSchema.Stream(exactJson(success.success), exactJson(success.error))
      : exactJson(success),
    errorSchema: exactJson(errorSchema)
  })
}

export const entity = memoize((given: Entity.Any): Entity.Any => {
  const requests = new Map(
    Array.from(given.protocol.requests, ([tag, rpc]) => [tag, ofRpc(rpc as Rpc.AnyWithProps)])
  )
  return copy(given, { protocol: Object.create(given.protocol, { requests: { value: requests } }) })
}) as <E extends object>(given: E) => E
