/**
 * Records the entities that this node registers, cron jobs among them. From that it knows which
 * stored requests the node can read. It also puts Distri's guards around their handlers.
 */
import { unshared } from "@distri/rpc/codec/values/unshared"
import { logFailure } from "@distri/rpc/request/databaseFull"
import { keepDefect } from "@distri/rpc/request/FailureSink"
import * as Cause from "effect/Cause"
import { Abandon, Persisted } from "effect/cluster/ClusterSchema"
import * as Entity from "effect/cluster/Entity"
import type { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Fiber } from "effect/Fiber"
import { memoize } from "effect/Function"
import * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import type { Scope } from "effect/Scope"
import * as Stream from "effect/Stream"
import type { Request } from "../storage/collections.ts"
import { cronPrefix, workflowPrefix } from "../storage/effectInternals.ts"
import { envelopeOf, messageOf } from "../storage/envelopes.ts"
import * as ExactValues from "./exactValues.ts"
import type { Ownership } from "../leases/runnerStorage.ts"

type AnyEntity = Entity.Entity<string, Rpc.AnyWithProps>
export type Handlers = Readonly<Record<string, (request: Entity.Request<never>) => object>>
/** Runs where Effect builds the handlers of one entity. */
export type Guard = (
  handlers: Handlers,
  entity: AnyEntity
) => Effect.Effect<Handlers, never, Entity.CurrentAddress | Scope>

export interface Message {
  /** The id of its request, which is stored only if the message is persisted. */
  readonly id: string
  readonly shard: string
  readonly entityType: string
  readonly tag: string
  /** The names of the receipts that this attempt has used. */
  readonly used: Set<string>
  /** Of a cron run: an earlier attempt has failed. */
  isRetry?: boolean
  /** Of a cron run: why it has failed permanently. */
  failure?: string
}

/** The message that the handler of an entity handles. A cron run is such a message too. */
export const CurrentMessage = Context.Reference<Message | undefined>(
  "@distri/cluster/CurrentMessage",
  { defaultValue: () => undefined }
)

export interface CronHooks {
  /** Runs before the entity of a cron job is registered. */
  readonly prepare: (entity: AnyEntity) => Effect.Effect<void>
  readonly guard: Guard
}

/** Why a request cannot be delivered now. */
export interface Obstacle {
  /** `onChange` reports this key when the obstacle may be gone. */
  readonly key: string
  /** Absent for an obstacle that passes within seconds. */
  readonly cause?: string
  readonly isGone: () => boolean
}

interface Registered {
  readonly entity: AnyEntity
  /** With the program's own schemas. */
  readonly given: AnyEntity
  readonly context: Context.Context<never>
}

export type Entities = ReturnType<typeof make>

const decoderOf = memoize((rpc: Rpc.AnyWithProps) =>
  Schema.decodeUnknownEffect(unshared(Schema.toCodecJson(rpc.payloadSchema)))
)

/** Effect adds this message to every entity. */
const keepAliveTag = Entity.KeepAliveRpc._tag

export const make = (ownership: Ownership) => {
  const registered = new Map<string, Registered>()
  /** The types whose layers are open. */
  const names = new Set<string>()
  const listeners: Array<(key: string) => void> = []
  const notify = (key: string) => listeners.forEach((listener) => listener(key))

  /** The handlers of persisted messages. During a move, they cannot store their reply. */
  const running = new Set<Fiber<unknown, unknown>>()
  ownership.onHold(() => Array.from(running).forEach(abandonUnsafe))

  const obstacleTo = (request: Request): Effect.Effect<Obstacle | undefined> => {
    const { entityType } = request
    // The import takes it (`runImport/start.ts`). With a cause, it would be marked as held, and converted that way.
    if (entityType.startsWith(workflowPrefix))
      return Effect.succeed({ key: entityType, isGone: () => false })
    const known = registered.get(entityType)
    const isGone = () => registered.get(entityType) !== known
    const obstacle = (cause: string): Obstacle => ({ key: entityType, cause, isGone })
    if (known === undefined)
      return Effect.succeed(obstacle(`this release has no ${describeType(entityType)}`))
    const { payload, tag } = envelopeOf(request)
    const rpc = known.entity.protocol.requests.get(tag)
    if (rpc === undefined)
      return Effect.succeed(
        tag === keepAliveTag
          ? undefined
          : obstacle(`in this release, ${entityType} has no message ${tag}`)
      )
    return decoderOf(rpc)(payload).pipe(
      Effect.provideContext(known.context as Context.Context<unknown>),
      Effect.matchCause({
        onSuccess: () => undefined,
        onFailure: (cause) =>
          obstacle(`its payload does not fit the schema of this release: ${messageOf(cause)}`)
      })
    )
  }

  /** Wraps Effect's `registerEntity`. */
  const register =
    (sharding: Sharding["Service"], cron: CronHooks): Sharding["Service"]["registerEntity"] =>
    (anyEntity, build, options) => {
      const exact = ExactValues.entity(anyEntity)
      const entity = exact as unknown as AnyEntity
      const isCron = entity.type.startsWith(cronPrefix)
      const guards = [...(isCron ? [cron.guard] : []), withMessage, guardLease(ownership, running)]
      const guarded = guards.reduce(
        (handlers, guard) => Effect.flatMap(handlers, (each) => guard(each, entity)),
        build as unknown as ReturnType<Guard>
      )
      return Effect.gen(function* () {
        if (names.has(entity.type))
          throw new Error(
            `this node has the ${describeType(entity.type)} twice, and only one would run; give each its own name`
          )
        names.add(entity.type)
        yield* Effect.addFinalizer(() => Effect.sync(() => names.delete(entity.type)))
        if (isCron) yield* cron.prepare(entity)
        yield* sharding.registerEntity(exact, guarded as unknown as typeof build, options)
        if (registered.has(entity.type)) return
        const given = anyEntity as unknown as AnyEntity
        registered.set(entity.type, { entity, given, context: yield* Effect.context<never>() })
        notify(entity.type)
      })
    }

  return {
    register,
    obstacleTo,
    onChange: (listener: (key: string) => void): void => void listeners.push(listener),
    get: (type: string): AnyEntity | undefined => registered.get(type)?.entity,
    payloadSchemaOf: (type: string, tag: string): Schema.Top | undefined =>
      registered.get(type)?.given.protocol.requests.get(tag)?.payloadSchema,
    types: (): Array<string> => Array.from(registered.keys())
  }
}

export const describeType = (type: string): string =>
  type.startsWith(cronPrefix) ? `cron job ${type.slice(cronPrefix.length)}` : `entity ${type}`

/** Marks a message whose sender does not wait for the reply. */
export const discardHeader = "distri-discard"

/** Nobody else would see the error of such a message (WF125). */
const logIfDiscarded =
  (name: string, { address, headers, payload }: Entity.Request<never>) =>
  <A, E, R>(work: Effect.Effect<A, E, R>) =>
    headers[discardHeader] === undefined
      ? work
      : Effect.tapError(work, (error) => {
          const cause = Cause.fail(error)
          const line = `the message ${name} to ${JSON.stringify(address.entityId)} has failed, and no sender awaits its reply`
          return logFailure(name, keepDefect(line, { cause, service: name, payload }), cause)
        })

/** Provides `CurrentMessage`. */
const withMessage: Guard = (handlers, { protocol, type: entityType }) =>
  Effect.map(Entity.CurrentAddress, ({ shardId }) => {
    const shard = shardId.toString()
    const tags = Array.from(protocol.requests.keys())
    const handle = (tag: string) => (request: Entity.Request<never>) => {
      const id = String(request.requestId)
      const message = { id, shard, entityType, tag, used: new Set<string>() }
      const logged = logIfDiscarded(`${entityType}.${tag}`, request)
      return Rpc.wrapMap(handlers[tag]!(request), (work: object) =>
        Effect.isEffect(work)
          ? Effect.provideService(logged(work), CurrentMessage, message)
          : Stream.provideService(work as Stream.Stream<unknown>, CurrentMessage, message)
      )
    }
    return { ...handlers, ...Object.fromEntries(tags.map((tag) => [tag, handle(tag)])) }
  })

const abandonUnsafe = (fiber: Fiber<unknown, unknown>) =>
  fiber.interruptUnsafe(fiber.id, Abandon.annotation)

/** As Effect does when a shard moves: the request stays for the next owner. */
export const abandon = Effect.withFiber<never>((fiber) => {
  abandonUnsafe(fiber)
  return Effect.interruptible(Effect.never)
})

const tracked = <A, E, R>(running: Set<Fiber<unknown, unknown>>, work: Effect.Effect<A, E, R>) =>
  Effect.withFiber((fiber) => {
    running.add(fiber)
    return Effect.ensuring(
      work,
      Effect.sync(() => running.delete(fiber))
    )
  })

/**
 * A message may wait in its entity's mailbox while the node is frozen, so the lease is checked again when its
 * handler starts (WF14).
 */
const guardLease =
  ({ fence, isLeaseLive }: Ownership, running: Set<Fiber<unknown, unknown>>): Guard =>
  (handlers, { protocol }) =>
    Effect.map(Entity.CurrentAddress, ({ shardId }) => {
      const shard = shardId.toString()
      const check: Effect.Effect<void> = Effect.suspend(() => {
        const isOwner = fence(shard) !== undefined
        return isOwner && isLeaseLive() ? Effect.void : Effect.delay(isOwner ? check : abandon, 100)
      })
      const guardOf = (isPersisted: boolean) => (work: object) =>
        Effect.isEffect(work)
          ? Effect.andThen(check, isPersisted ? tracked(running, work) : work)
          : Stream.unwrap(Effect.as(check, work as Stream.Stream<unknown>))
      return Object.fromEntries(
        Array.from(protocol.requests, ([tag, { annotations }]) => {
          const [handler, guard] = [handlers[tag]!, guardOf(Context.get(annotations, Persisted))]
          return [tag, (request: Entity.Request<never>) => Rpc.wrapMap(handler(request), guard)]
        })
      )
    })
