/**
 * Adds jobs and persisted messages to the transaction of a mutation, as the documents that the queue and the
 * message storage would write. Workers and runners follow those collections, so nothing has to notify them.
 */
import type { Any } from "@distri/core/database/Collection"
import { DbRead } from "@distri/core/functions/DbRead"
import { type DbOperation, DbWrite } from "@distri/core/functions/DbWrite"
import * as Tracing from "@distri/core/rpc/Tracing"
import type { SingleOperation } from "@distri/store/command/Command"
import { MessageStorage } from "effect/cluster/MessageStorage"
import type { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as Tracer from "effect/Tracer"
import { Requests } from "./collections.ts"
import * as Transaction from "./transaction.ts"

/** Stops at an operation that finds a duplicate: the job or message exists already. */
export const writeUnlessDuplicate = (collection: Any, operations: ReadonlyArray<SingleOperation>) =>
  DbWrite.use((write) =>
    Effect.forEach(operations, (operation) => write(collection, operation as DbOperation), {
      discard: true
    })
  ).pipe(
    Effect.catchTag("DuplicateKey", () => Effect.void),
    Effect.orDie
  )

class Captured<A> {
  readonly value: A
  readonly operations: ReadonlyArray<SingleOperation>
  constructor(value: A, operations: ReadonlyArray<SingleOperation>) {
    this.value = value
    this.operations = operations
  }
}

/**
 * Runs `send`, which sends a persisted message without waiting for a reply, and moves its request into the
 * mutation. `runner` is the context of this node's runner, in which the storage may read as usual.
 */
export const writeMessage = Effect.fnUntraced(function* <A, R>(
  runner: Context.Context<R | MessageStorage>,
  send: Effect.Effect<A, unknown, R>
) {
  // The storage's transaction fails on purpose, so it neither commits nor notifies the owner of the shard.
  const capture = Effect.flatMap(send, (value) =>
    Effect.flatMap(Transaction.bufferedWrites, (buffered) =>
      Effect.fail(new Captured(value, buffered!))
    )
  )
  const span = Tracing.spanOf(yield* Effect.context<never>())
  const captured = yield* Context.get(runner, MessageStorage)
    .withTransaction(capture)
    .pipe(
      Effect.setContext(span === undefined ? runner : Context.add(runner, Tracer.ParentSpan, span)),
      Effect.catch((error) =>
        error instanceof Captured ? Effect.succeed(error as Captured<A>) : Effect.die(error)
      )
    )
  yield* writeUnlessDuplicate(Requests, captured.operations)
  return captured.value
})

/** Refuses messages from a query or a mutation (FN13). The database alone would stop only the persisted ones. */
export const guardClients = (sharding: Sharding["Service"]): Sharding["Service"] => ({
  ...sharding,
  makeClient: (entity) =>
    Effect.map(
      sharding.makeClient(entity),
      (clientOf) => (id) =>
        new Proxy(clientOf(id), {
          get: (client, tag) => {
            const method: unknown = Reflect.get(client, tag)
            if (typeof method !== "function") return method
            return (...args: ReadonlyArray<unknown>) => {
              const call = method(...args)
              const guarded = Effect.withFiber<any>(({ context }) =>
                Context.getOrUndefined(context, DbRead) === undefined
                  ? Effect.succeed(call)
                  : refuseMessage(`${entity.type}.${String(tag)}`)
              )
              return Effect.isEffect(call) ? Effect.flatten(guarded) : Stream.unwrap(guarded)
            }
          }
        })
    )
})

const refuseMessage = (name: string) =>
  Effect.die(
    new Error(
      `the message ${name} is refused inside a query or a mutation, which may run several times; in a mutation, use offer, send or start of ClusterDistri`
    )
  )
