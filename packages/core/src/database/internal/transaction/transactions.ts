/** Implements `RunTransaction`, and an `execute` that runs validators, for clients and nodes alike. */
import * as SecureRandom from "effect/crypto/SecureRandom"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { isConflict } from "@distri/store/apply/conflicts"
import { type Batch, Read, type UserOperation } from "@distri/store/command/Command"
import { BatchRefused, Refusal, type Refused } from "@distri/store/command/Refusal"
import type { Found, Written } from "@distri/store/command/Result"
import * as Validate from "@distri/store/command/validate"
import * as Selection from "@distri/store/query/Selection"
import { Overloaded } from "../../../rpc/RpcError.ts"
import type { Any, DocumentSchema } from "../../Collection.ts"
import type { WriteError } from "../../DatabaseError.ts"
import type { Documents, WriteOptions } from "../../Documents.ts"
import {
  type RunTransaction,
  type Transaction,
  type TransactionCollection,
  TransactionTimedOut,
  type TransactionWrite
} from "../../Transaction.ts"
import * as DocumentCodec from "../documentCodec.ts"
import { isUpgradeNeeded } from "../language.ts"
import { reject } from "../propose.ts"
import { pickDefined } from "../pickDefined.ts"
import * as TypedOperations from "../typedOperations.ts"
import { withIds } from "../writes.ts"
import * as Attempts from "./attempts.ts"
import type { Backend } from "./protocol.ts"
import { hasValidator, validate } from "./validators.ts"

type Random = SecureRandom.SecureRandom["Service"]

export const make = Effect.fnUntraced(function* <E>(backend: Backend<E>) {
  const random = yield* SecureRandom.SecureRandom
  const runAttempts = yield* Attempts.make(backend)

  /** Returns the operation, bound to the outcome that its validators have accepted. */
  const validated = Effect.fnUntraced(function* (
    write: UserOperation,
    preview: Attempts.Preview<E>
  ) {
    const outcome = yield* preview({ write })
    yield* validate(backend.execute, write, outcome)
    return { ...write, previewed: outcome.hash }
  })

  const prepareTransaction = Effect.fnUntraced(function* (
    body: (tx: Transaction<E>) => unknown,
    preview: Attempts.Preview<E>
  ) {
    const { end, tx } = begin(random, preview)
    const value = yield* Effect.ensuring(toEffect(body(tx)), Effect.sync(end))
    const batch = end()
    // All reads saw one version, so there is nothing to validate.
    if (batch.operations.length === 0) return () => Effect.succeed(value)
    const write = hasValidator(batch) ? yield* withoutPosition(validated(batch, preview)) : batch
    return (timeout: Duration.Duration) =>
      Effect.as(withoutPosition(backend.execute(write, { timeout })), value)
  })

  const prepareWrite = Effect.fnUntraced(function* (
    operation: UserOperation,
    idempotencyKey: string | undefined,
    preview: Attempts.Preview<E>
  ): Effect.fn.Return<Attempts.Commit<Written, WriteError | E>, WriteError | E> {
    const write = yield* withIds(random, operation)
    yield* failIfRefused(Validate.check(write))
    const result = yield* Effect.result(validated(write, preview))
    if (result._tag === "Success")
      return (timeout) => backend.execute(result.success, { idempotencyKey, timeout })
    const { failure } = result
    if (isUpgradeNeeded(failure))
      return (timeout) => backend.execute(write, { idempotencyKey, timeout })
    if (idempotencyKey === undefined || !isRefusal(failure)) return yield* Effect.fail(failure)
    // This may be the retry of a write that took effect. No outcome has the hash 0, so the write cannot take
    // effect now, but it gets the result that is stored under its key.
    const probe = { ...write, previewed: 0 }
    return (timeout) =>
      Effect.mapError(backend.execute(probe, { idempotencyKey, timeout }), (error) =>
        isConflict(error) ? failure : error
      )
  })

  const executeValidated = (
    operation: UserOperation,
    { idempotencyKey, timeout }: WriteOptions = {}
  ) =>
    runAttempts(timeout, (preview) => prepareWrite(operation, idempotencyKey, preview)).pipe(
      Effect.mapError((error) =>
        error instanceof TransactionTimedOut
          ? new Overloaded({ retryAfterMs: 1000, reason: "deadline" })
          : error
      )
    )

  const execute: Documents<E>["execute"] = (operation, options) =>
    hasValidator(operation)
      ? executeValidated(operation, options)
      : backend.execute(operation, options)
  const transaction: RunTransaction<E> = (body, options) =>
    runAttempts(options?.timeout, (preview) => prepareTransaction(body, preview)) as never
  return { execute, transaction }
})

const isRefusal = (error: unknown) => Schema.is(Refusal)(error) && !isConflict(error)

const toEffect = (result: unknown): Effect.Effect<unknown> => {
  if (Effect.isEffect(result)) return result as Effect.Effect<unknown>
  return Symbol.iterator in Object(result)
    ? Effect.gen(() => result as Generator<never>)
    : Effect.die(
        new TypeError("a transaction is a generator function: transaction(function* (tx) { ... })")
      )
}

/** To the application, a transaction is not a batch. */
const withoutPosition = <A, E>(effect: Effect.Effect<A, E>) =>
  Effect.mapError(effect, (error) => (error instanceof BatchRefused ? error.reason : error))

const failIfRefused = (refused: Refused | undefined) =>
  refused === undefined ? Effect.void : Effect.fromResult(reject(refused))

/** Begins one attempt. `end` returns the batch that commits it. */
const begin = <E>(random: Random, preview: Attempts.Preview<E>) => {
  const operations: Array<TransactionWrite> = []
  const reads: Array<Read & { readonly position: number; readonly hash: number }> = []
  let hasEnded = false
  const ensureOpen = Effect.suspend(() =>
    hasEnded
      ? Effect.die(new Error("the transaction has ended; use `tx` only inside its function"))
      : Effect.void
  )

  const runRead = Effect.fnUntraced(function* (query: Read) {
    yield* ensureOpen
    const read = pickDefined(query, Object.keys(Read.fields)) as Read
    const parsed = Selection.parse(read)
    yield* failIfRefused(parsed._tag === "Selection" ? undefined : parsed)
    const position = operations.length
    const write = { _tag: "Batch", operations: [...operations] } as const
    const reply = yield* withoutPosition(preview({ write, read }))
    reads.push({ ...read, position, hash: reply.hash })
    return reply
  })
  const find = (read: Read) => Effect.map(runRead(read), ({ found }) => found)

  const tx: Transaction<E> = {
    collection: (collection) => typed(collection as Any, tx, find) as never,
    find: (query) => Effect.map(find(query), (found) => found.map(({ document }) => document)),
    count: (collection, filter = {}) =>
      Effect.map(runRead({ collection, filter, count: true }), ({ hash }) => hash),
    execute: Effect.fnUntraced(function* (operation) {
      yield* ensureOpen
      const write = (yield* withIds(random, operation)) as TransactionWrite
      yield* failIfRefused(
        write._tag === "AddDocument" || "id" in write ? Validate.check(write) : notById
      )
      operations.push(write)
      return write._tag === "AddDocument" ? String(Validate.documentOf(write)["_id"]) : write.id
    })
  }
  const end = (): typeof Batch.Type => {
    hasEnded = true
    return { _tag: "Batch", operations, reads }
  }
  return { tx, end }
}

const notById: Refused = {
  _tag: "InvalidCommand",
  path: "",
  issue:
    "a transaction adds, updates and deletes single documents; find the matches, and change each by its id"
}

const compile = memoize((definition: Any) => {
  const codec = DocumentCodec.make(definition)
  return { codec, operations: TypedOperations.make(definition, codec) }
})

const typed = <E>(
  definition: Any,
  { count, execute }: Transaction<E>,
  findStored: (read: Read) => Effect.Effect<ReadonlyArray<Found>, WriteError | E>
): TransactionCollection<DocumentSchema, WriteError | E> => {
  const { collection } = definition
  const { codec, operations } = compile(definition)
  const decode = (found: Found) => Effect.map(codec.decode(found), ({ document }) => document)
  const find = ({ filter = {}, ...rest }: { readonly filter?: unknown } = {}) =>
    Effect.flatMap(findStored({ ...rest, collection, filter: filter as never }), (all) =>
      Effect.forEach(all, decode)
    )
  return {
    get: (id) =>
      Effect.map(find({ filter: { _id: String(id) } }), ([document]) =>
        Option.fromUndefinedOr(document)
      ),
    find,
    count: (filter) => count(collection, filter as never),
    add: (document) => Effect.flatMap(operations.add(document), execute),
    update: (...args) => Effect.flatMap(operations.update(...args), execute),
    replace: (...args) => Effect.flatMap(operations.replace(...args), execute),
    delete: (...args) => Effect.flatMap(operations.delete(...args), execute)
  }
}
