/**
 * Makes jobs and messages carry a value as a call does (FN30). Effect derives their JSON from the
 * schemas of a definition, so it is given a copy of each definition, with `exactJson` in the place of its schemas.
 * The storage and the transport keep the marks of that JSON.
 */
import { exactJson } from "@distri/core/rpc/codec/exactJson"
import * as JsonMarks from "@distri/core/rpc/codec/jsonMarks"
import type * as Entity from "effect/cluster/Entity"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Layer from "effect/Layer"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import type * as Rpc from "effect/rpc/Rpc"
import * as RpcSchema from "effect/rpc/RpcSchema"
import * as Schema from "effect/Schema"
import { workflowPrefix } from "../storage/effectInternals.ts"
import { withCurrentJob } from "../jobs/consumer.ts"

export const copy = <A extends object>(definition: A, changes: object): A =>
  Object.assign(Object.create(Object.getPrototypeOf(definition)), definition, changes)

/** A message may be a class, whose properties `copy` would miss. */
const ofRpc = (rpc: Rpc.AnyWithProps): Rpc.AnyWithProps => {
  const { errorSchema, payloadSchema, successSchema: success } = rpc
  return Object.assign(Object.create(rpc), {
    payloadSchema: Object.create(exactJson(payloadSchema), {
      make: { value: payloadSchema.make.bind(payloadSchema) }
    }),
    successSchema: RpcSchema.isStreamSchema(success)
      ? RpcSchema.Stream(exactJson(success.success), exactJson(success.error))
      : exactJson(success),
    errorSchema: exactJson(errorSchema)
  })
}

/** Of a workflow's messages, only `run` has a schema of the program. The others carry finished JSON. */
export const entity = memoize((given: Entity.Any): Entity.Any => {
  const requests = new Map(
    Array.from(given.protocol.requests, ([tag, rpc]) => [
      tag,
      given.type.startsWith(workflowPrefix) && tag !== "run" ? rpc : ofRpc(rpc as Rpc.AnyWithProps)
    ])
  )
  return copy(given, { protocol: Object.create(given.protocol, { requests: { value: requests } }) })
}) as <E extends object>(given: E) => E

type Store = PersistedQueue.PersistedQueueStore["Service"]

/** The factory, and its store. A program that takes from the store itself gets JSON without marks. */
export const layerQueues = (store: Store, schemas: Map<string, Schema.Top>) =>
  Layer.merge(
    Layer.effect(
      PersistedQueue.PersistedQueueFactory,
      PersistedQueue.makeFactory.pipe(
        Effect.provideService(PersistedQueue.PersistedQueueStore, store),
        Effect.map((factory) => ({
          make: (options) => {
            schemas.set(options.name, Schema.make(options.schema.ast))
            const schema = exactJson(options.schema) as unknown as typeof options.schema
            return Effect.map(factory.make({ ...options, schema }), withCurrentJob)
          }
        }))
      )
    ),
    Layer.succeed(PersistedQueue.PersistedQueueStore, {
      ...store,
      take: (options) =>
        Effect.map(store.take(options), (job) => ({
          ...job,
          element: JsonMarks.withoutMarks(job.element)
        }))
    })
  )
