/**
 * Adds runs, jobs and persisted messages to the transaction of a mutation, as the documents that their stores
 * would write. Runners follow those collections, so nothing has to notify them.
 */
import { MessageStorage } from "effect/cluster/MessageStorage"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Tracer from "effect/Tracer"
import type { Any } from "@distri/database/collection/schema/Definition"
import { DbRead } from "@distri/functions/DbRead"
import { type DbOperation, DbWrite } from "@distri/functions/DbWrite"
import * as Tracing from "@distri/rpc/wire/Tracing"
import type { SingleOperation } from "@distri/store/command/Command"
import { Jobs, Leases, Locks, Requests, Runs, Schedules, Steps } from "./collections.ts"
import * as Transaction from "./transaction.ts"
import { type AddedRun, checkSamePayload } from "./usedKeys.ts"

const definitions: ReadonlyArray<Any> = [Jobs, Leases, Locks, Requests, Runs, Schedules, Steps]
const definitionOf = ({ collection }: SingleOperation) =>
  definitions.find((each) => each.collection === collection)!

/** Adds writes of this package's collections to the mutation. The first that is refused ends them. */
export const writeAll = (write: DbWrite["Service"], operations: ReadonlyArray<SingleOperation>) =>
  Effect.forEach(operations, (each) => write(definitionOf(each), each as DbOperation), {
    discard: true
  })

/** The replica may lack a run that this transaction sees. */
const checkRun = (addition: SingleOperation) =>
  Effect.withFiber(({ context }) => {
    if (addition._tag !== "AddDocument" || addition.collection !== Runs.collection)
      return Effect.void
    const run = addition.document as unknown as AddedRun & { readonly _id: string }
    return Effect.flatMap(Context.getUnsafe(context, DbRead).get(Runs, run._id), (found) => {
      const stored = found?.document as AddedRun | undefined
      return stored === undefined ? Effect.void : checkSamePayload(stored, run)
    })
  })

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
  // The run or the message may exist already.
  yield* writeAll(yield* DbWrite, captured.operations).pipe(
    Effect.catchTag("DuplicateKey", () => checkRun(captured.operations[0]!)),
    Effect.orDie
  )
  return captured.value
})
