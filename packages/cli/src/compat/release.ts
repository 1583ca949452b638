/** Finds the services of a release, and the definitions of its stored work, among the exports of a module. */
import { Service } from "@distri/core"
import * as Parts from "@distri/rpc/codec/values/Parts"
import { Persisted, ShardGroup } from "effect/cluster/ClusterSchema"
import type * as Entity from "effect/cluster/Entity"
import * as Context from "effect/Context"
import * as Predicate from "effect/Predicate"
import * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import type * as DurableDeferred from "effect/workflow/DurableDeferred"
import type * as DurableQueue from "effect/workflow/DurableQueue"
import type * as Workflow from "effect/workflow/Workflow"
import { hasTypeId } from "./effectInternals.ts"

export interface Release {
  readonly services: ReadonlyMap<string, Service.Any>
  readonly work: ReadonlyArray<Definition>
}

export type Kind = "workflow" | "activity" | "deferred" | "message" | "queue" | "topic"

export interface Definition {
  readonly kind: Kind
  /** For a message, the type of its entity and its tag: `Warehouse.Reserve`. */
  readonly name: string
  /** Tells apart the definitions that share a name, such as the activities of two workflows. */
  readonly exportPath: string
  readonly schemas: Partial<Record<"payload" | "result" | "error", Schema.Top>>
  /** A message that is not persisted. */
  readonly isCall?: boolean
  readonly isStream?: boolean
  readonly shardGroup?: (id: never) => string
  readonly idempotencyKey?: (payload: never) => string
}

/** Also searches groups, namespaces, arrays and plain objects. */
export const releaseOf = (moduleExports: object): Release => {
  const paths = new Map<unknown, string>([[moduleExports, ""]])
  const work: Array<Definition> = []
  // Iterating over a Map also visits the entries that are added meanwhile.
  for (const [value, exportPath] of paths) {
    work.push(...definitionsOf(value).map((definition) => ({ ...definition, exportPath })))
    for (const [key, child] of childrenOf(value))
      if (!paths.has(child)) paths.set(child, `${exportPath}.${key}`)
  }
  const values = [...paths.keys()]
  const messages = values.filter(isEntity).flatMap(messagesOf)
  const services = values.filter(Rpc.isRpc).filter((rpc) => !isOnlyMessage(rpc, messages))
  return { services: new Map(services.map((service) => [service._tag, service])), work }
}

/** The services of an `RpcGroup`, or the values of a module namespace, plain object or array. */
const childrenOf = (value: unknown): Iterable<readonly [string, unknown]> => {
  if (Predicate.hasProperty(value, "requests") && value.requests instanceof Map)
    return value.requests
  // The deferred of a durable queue is compared as the queue's result.
  return isPlain(value) && !isDurableQueue(value) ? Object.entries(Object(value)) : []
}

const isPlain = (value: unknown) =>
  [null, Object.prototype, Array.prototype].includes(Object.getPrototypeOf(Object(value)))

/** Whether `rpc` is exported as a message of an entity. `annotateRpcs` gives the entity a copy of it. */
const isOnlyMessage = (rpc: Rpc.AnyWithProps, messages: ReadonlyArray<Rpc.AnyWithProps>) =>
  Context.getOrUndefined(rpc.annotations, Service.OptionsAnnotation) === undefined &&
  messages.some(
    ({ _tag, payloadSchema }) => _tag === rpc._tag && payloadSchema === rpc.payloadSchema
  )

const definitionsOf = (value: unknown): ReadonlyArray<Omit<Definition, "exportPath">> => {
  if (isWorkflow(value)) {
    const { _tag: name, annotations, idempotencyKey, payloadSchema: payload } = value
    const schemas = { payload, ...outcomeOf(value) }
    const shardGroup = Context.get(annotations, ShardGroup)
    return [{ kind: "workflow", name, schemas, shardGroup, idempotencyKey }]
  }
  if (isEntity(value)) return messagesOf(value).map((rpc) => definitionOfMessage(value, rpc))
  if (isActivity(value)) return [{ kind: "activity", name: value.name, schemas: outcomeOf(value) }]
  if (isDeferred(value)) return [{ kind: "deferred", name: value.name, schemas: outcomeOf(value) }]
  if (isDurableQueue(value)) {
    const { deferred, idempotencyKey, payloadSchema: payload } = value
    const schemas = { payload, ...outcomeOf(deferred) }
    // Effect stores the jobs under the name of the deferred, `DurableQueue/` and the queue's name.
    return [{ kind: "queue", name: deferred.name, schemas, idempotencyKey }]
  }
  if (isQueue(value))
    return [{ kind: "queue", name: value.queue, schemas: { payload: value.schema } }]
  if (isPersistedQueue(value))
    return [{ kind: "queue", name: value.name, schemas: { payload: value.schema } }]
  if (isTopic(value))
    return [{ kind: "topic", name: value.topic, schemas: { payload: value.schema } }]
  return []
}

const definitionOfMessage = (entity: Entity.Any, rpc: Rpc.AnyWithProps) => {
  const { error, output, payload, success } = Parts.of(rpc)
  return {
    kind: "message" as const,
    name: `${entity.type}.${rpc._tag}`,
    schemas: { payload, result: output ?? success, error },
    isCall: !Context.get(rpc.annotations, Persisted),
    isStream: output !== undefined,
    shardGroup: entity.getShardGroup
  }
}

const messagesOf = ({ protocol }: Entity.Any) =>
  [...protocol.requests.values()] as Array<Rpc.AnyWithProps>

type Step = Pick<DurableDeferred.AnyWithProps, "name" | "successSchema" | "errorSchema">

const outcomeOf = (step: Omit<Step, "name">) => ({
  result: step.successSchema,
  error: step.errorSchema
})

const isWorkflow = hasTypeId<Workflow.AnyWithProps>("workflow/Workflow")
const isActivity = hasTypeId<Step & { readonly execute: unknown }>("workflow/Activity")
const isDeferred = hasTypeId<DurableDeferred.AnyWithProps>("workflow/DurableDeferred")
const isEntity = hasTypeId<Entity.Any>("cluster/Entity")
const isDurableQueue =
  hasTypeId<DurableQueue.DurableQueue<Schema.Top, Schema.Top, Schema.Top>>("workflow/DurableQueue")

const hasSchemaAnd =
  <Key extends string>(nameKey: Key) =>
  (value: unknown): value is Record<Key, string> & { schema: Schema.Top } =>
    Predicate.hasProperty(value, nameKey) &&
    Predicate.isString(value[nameKey]) &&
    Predicate.hasProperty(value, "schema") &&
    Schema.isSchema(value.schema)

/** The classes that extend `Queue.make` and `Topic.make`. */
const [isQueue, isTopic] = [hasSchemaAnd("queue"), hasSchemaAnd("topic")]

/** The argument of `PersistedQueue.make` and `ClusterDistri.offer`. */
const isPersistedQueue = (value: unknown): value is { name: string; schema: Schema.Top } =>
  isPlain(value) && hasSchemaAnd("name")(value)
