/**
 * Implements `RunTransaction`, and an `execute` that also validates the documents that an update would
 * produce (`validators.ts`). Clients and nodes both use it, each with its own `Backend`.
 *
 * Transactions are optimistic. An attempt buffers its writes, and runs each read as a preview: a dry run of
 * the writes so far on one snapshot, followed by the read. It then commits the writes and the hashes of the
 * reads as one `Batch`, which the database refuses if a hash has changed. `attempts.ts` retries the body.
 */
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Deferred from "effect/Deferred"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Semaphore from "effect/Semaphore"
import { type Batch, Read } from "@distri/store/command/Command"
import { BatchRefused, InvalidCommand, type Refused } from "@distri/store/command/Refusal"
import type { Found, Preview } from "@distri/store/command/Result"
import * as Validate from "@distri/store/command/validate"
import { copy } from "@distri/store/value/Copy"
import type { Fields } from "@distri/store/value/Value"
import * as Options from "@distri/rpc/base/Options"
import { guardRead, guardWrite, Isolation, type Kind } from "@distri/rpc/calls/isolation"
import type { Any, DocumentSchema } from "../../collection/schema/Definition.ts"
import type { WriteError } from "../../protocol/DatabaseError.ts"
import type { Documents } from "../../protocol/Documents.ts"
import type {
  RunTransaction,
  Transaction,
  TransactionCollection,
  TransactionOptions,
  TransactionWrite
} from "../../collection/Transaction.ts"
import { withoutOptions } from "../../collection/checkedDocuments.ts"
import { requireTargets } from "../../collection/checkedReferences.ts"
import * as DocumentCodec from "../../collection/schema/documentCodec.ts"
import { findIssue } from "../../collection/outdatedReads.ts"
import { suppliedBy } from "../../collection/upgrades/supplied.ts"
import {
  checking,
  CurrentUseChecks,
  type UseChecks,
  relying,
  type Use,
  usesIn,
  withUse
} from "../../collection/uses.ts"
import { refusingTextOrder } from "../../collection/schema/textOrder.ts"
import { pickDefined } from "../../protocol/pickDefined.ts"
import { refuse } from "../../protocol/refusals.ts"
import { traced } from "../tracedDocuments.ts"
import { checkTarget } from "../../collection/schema/impossibleId.ts"
import * as TypedOperations from "../../collection/typedOperations.ts"
import { withIds } from "../withIds.ts"
import { dieWith, guard, ofAdd, ofTransaction, refusalOf } from "../../collection/writeOptions.ts"
import * as Attempts from "./attempts.ts"
import type { Backend } from "../../protocol/transactionRequests.ts"
import { findDefaults, markDefaults } from "../../collection/defaults.ts"
import { resolveOne } from "./dependentWrites.ts"
import { hasChecks, withChecks } from "./checkedBatch.ts"
import * as ValidatedWrites from "./validatedWrites.ts"
import {
  findPendingUpgrades,
  hasValidator,
  validate,
  withChangesOf
} from "../../collection/validators.ts"

type Random = SecureRandom.SecureRandom["Service"]

const checkOptions = Options.checker<TransactionOptions>(
  "transaction",
  { timeout: Options.duration },
  {
    synonyms: {
      idempotencyKey: "a transaction has no key; use a Mutation, or a Batch with execute"
    }
  }
)

export const make = Effect.fnUntraced(function* <E>(backend: Backend<E>) {
  const random = yield* SecureRandom.SecureRandom
  const runAttempts = yield* Attempts.make(backend)
  const executeValidated = yield* ValidatedWrites.make(backend)

  /** Runs the transaction's body once, and returns a function that commits its writes. */
  const prepare = Effect.fnUntraced(function* (
    body: (tx: Transaction) => unknown,
    preview: Attempts.Preview<E>
  ) {
    const useChecks = yield* CurrentUseChecks
    const { aborted, end, toBatch, tx, uses } = begin(random, preview, useChecks)
    const isolation: { kind: Kind | undefined } = { kind: "transaction" }
    const value = yield* Effect.ensuring(
      Effect.provideService(
        Effect.raceFirst(bodyToEffect(body(tx)), aborted),
        Isolation,
        isolation
      ),
      Effect.sync(() => {
        isolation.kind = undefined
        end()
      })
    )
    let batch = toBatch()
    // A read-only transaction needs no commit, because all its reads saw one snapshot.
    if (batch.operations.length === 0) return () => Effect.succeed(value)
    if (hasChecks(batch)) batch = yield* unwrapBatchError(withChecks(batch, preview))
    if (hasValidator(batch)) {
      const outcome = yield* unwrapBatchError(preview({ write: batch }))
      yield* validate(batch, outcome)
      // The database refuses the batch if its outcome differs from the one that was validated.
      batch = { ...batch, previewed: outcome.hash }
    }
    return (timeout: Duration.Duration) =>
      Effect.as(
        unwrapBatchError(
          guardWrite(() => checking(useChecks, uses, backend.execute(batch, { timeout })))
        ),
        value
      )
  })

  const execute: Documents<E>["execute"] = (operation, options) =>
    // It may be encoded much later, or again for a retry.
    guardWrite(() =>
      (ValidatedWrites.isNeededFor(operation) ? executeValidated : backend.execute)(
        copy(operation),
        options
      )
    )
  const transaction: RunTransaction<E> = (body, options) =>
    traced(
      guardRead(
        Effect.suspend(() => {
          checkOptions(options)
          return runAttempts((preview) => prepare(body, preview), options?.timeout)
        }),
        "a transaction"
      ),
      "Transaction"
    ) as never
  return { execute, transaction }
})

/** `result` is what the body returned: an Effect or a generator. */
const bodyToEffect = (result: unknown): Effect.Effect<unknown> => {
  if (Effect.isEffect(result)) return result as Effect.Effect<unknown>
  return Symbol.iterator in Object(result)
    ? Effect.gen(() => result as Generator<never>)
    : Effect.die(
        new TypeError("a transaction is a generator function: transaction(function* (tx) { ... })")
      )
}

/** A transaction commits as a `Batch`. The application gets the failed operation's own error. */
const unwrapBatchError = <A, E>(effect: Effect.Effect<A, E>) =>
  Effect.mapError(effect, (error) => (error instanceof BatchRefused ? error.reason : error))

const decodeRead = Schema.decodeUnknownEffect(Read, { onExcessProperty: "error" })

const checkRead = (query: Read) =>
  Effect.mapError(
    decodeRead(pickDefined(query)),
    ({ message }) =>
      new InvalidCommand({ path: "", issue: `find takes { filter, sort, limit }: ${message}` })
  )

/**
 * Begins one attempt. If a read or write of `tx` fails, it never returns, and `aborted` fails with its error.
 * After `end`, any read or write is a defect. `toBatch` returns the writes to commit and the reads to
 * validate. Each read records how many writes preceded it (`position`) and the `hash` of its result.
 */
const begin = <E>(
  random: Random,
  preview: Attempts.Preview<E>,
  useChecks: UseChecks | undefined
) => {
  const operations: Array<TransactionWrite> = []
  const reads: Array<Read & { readonly position: number; readonly hash: number }> = []
  const uses: Array<Use> = []
  let hasEnded = false
  const ensureOpen = Effect.suspend(() =>
    hasEnded
      ? Effect.die(new Error("the transaction has ended; use `tx` only inside its function"))
      : Effect.void
  )

  const failure = Deferred.makeUnsafe<never, WriteError | E>()
  /** Aborts the attempt on failure. The body must not catch a failed read: the commit cannot validate it. */
  const orAbort = <A>(step: Effect.Effect<A, WriteError | E>): Effect.Effect<A> =>
    step.pipe(Effect.catch((error) => Effect.andThen(Deferred.fail(failure, error), Effect.never)))

  const runRead = Effect.fnUntraced(function* (query: Read) {
    yield* ensureOpen
    const read = yield* checkRead(copy(query))
    const position = operations.length
    const writesSoFar = { _tag: "Batch", operations: [...operations] } as const
    const reply = yield* unwrapBatchError(preview({ write: writesSoFar, read }))
    reads.push({ ...read, position, hash: reply.hash })
    return reply
  }, orAbort)
  const findStored = (read: Read) => Effect.map(runRead(read), ({ found }) => found)
  const append = appender(operations, runRead)

  const tx: Transaction = guardExecute<Transaction>({
    collection: (collection) =>
      refusingTextOrder(
        collection as Any,
        typedCollection(collection as Any, tx, findStored, orAbort, useChecks)
      ) as never,
    find: withoutOptions((query: Read) =>
      Effect.map(findStored(query), (found) => found.map(({ document }) => document))
    ),
    // For a count, the reply's `hash` is the count itself.
    count: (collection, filter = {}) =>
      Effect.map(runRead({ collection, filter, count: true }), ({ hash }) => hash),
    execute: Effect.fnUntraced(function* (operation) {
      yield* ensureOpen
      const misspelt = refusalOf(operation)
      if (misspelt !== undefined) return yield* misspelt
      const write = (yield* withIds(random, copy(operation))) as TransactionWrite
      const isSingleDocument = write._tag === "AddDocument" || "id" in write
      const refused = isSingleDocument ? Validate.check(write) : notByIdRefusal
      if (refused !== undefined) return yield* refuse(refused)
      const id = write._tag === "AddDocument" ? String(Validate.documentOf(write)["_id"]) : write.id
      uses.push(...usesIn(operation))
      yield* append(id, write)
      return id
    }, orAbort)
  })
  const end = () => {
    hasEnded = true
  }
  const toBatch = (): typeof Batch.Type => ({ _tag: "Batch", operations, reads })
  return { tx, end, uses, toBatch, aborted: Deferred.await(failure) }
}

/** Adds a write to `operations`, with the upgrade and the defaults that it needs. */
const appender = (
  operations: Array<TransactionWrite>,
  runRead: (read: Read) => Effect.Effect<Preview>
) => {
  const findStored = (read: Read) => Effect.map(runRead(read), ({ found }) => found)
  const append = Effect.fnUntraced(function* (write: TransactionWrite) {
    // If the document has an older schema, first replace it with its upgraded form. The replacement needs
    // no `ifRev`, because the commit validates the read that found the document.
    for (const { ifRev: _, ...replacement } of yield* findPendingUpgrades(write, findStored))
      operations.push(withChangesOf(write, replacement) ?? replacement)
    const [defaults] = yield* findDefaults(write, findStored)
    // The first of the two writes meets the revision that the caller has read.
    const { ifRev, ...rest } = write as NonNullable<typeof defaults>
    if (defaults) operations.push(pickDefined({ ...defaults, ifRev }) as typeof rest)
    const resolved = yield* resolveOne(defaults ? rest : write, runRead)
    operations.push(resolved.operations[0] as TransactionWrite)
  })
  // A concurrent write of the same document must not come between such a read and its write.
  const locks = new Map<string, Semaphore.Semaphore>()
  return (id: string, write: TransactionWrite): Effect.Effect<unknown> => {
    if (!locks.has(id) && ValidatedWrites.isNeededFor(write)) locks.set(id, Semaphore.makeUnsafe(1))
    return locks.get(id)?.withPermit(append(write)) ?? Effect.sync(() => operations.push(write))
  }
}

const notByIdRefusal: Refused = {
  _tag: "InvalidCommand",
  path: "",
  issue:
    "a transaction adds, updates and deletes single documents; find the matches, and change each by its id"
}

const guardWrites = guard("a transaction's ", { ...ofTransaction, ...ofAdd }, dieWith)
const guardExecute = guard("a transaction's ", { execute: {} }, dieWith)

const codecAndOperationsOf = memoize((definition: Any) => {
  const codec = DocumentCodec.make(definition)
  return { codec, operations: guardWrites(TypedOperations.make(definition, codec, markDefaults)) }
})

const typedCollection = (
  definition: Any,
  { count, execute: unchecked }: Transaction,
  findStored: (read: Read) => Effect.Effect<ReadonlyArray<Found>>,
  orAbort: <A>(step: Effect.Effect<A, WriteError>) => Effect.Effect<A>,
  useChecks: UseChecks | undefined
): TransactionCollection<DocumentSchema> => {
  const { collection } = definition
  const { codec, operations } = codecAndOperationsOf(definition)
  const decode = (found: Found) => Effect.map(codec.decode(found), ({ document }) => document)
  const find = ({ filter = {}, ...rest }: { readonly filter?: unknown } = {}) =>
    Effect.flatMap(findStored({ ...rest, collection, filter: filter as never }), (all) =>
      Effect.forEach(all, decode)
    )
  const refuseIf = (finding: Effect.Effect<string | undefined, unknown>) =>
    Effect.flatMap(orAbort(finding as Effect.Effect<string | undefined, WriteError>), (issue) =>
      issue ? orAbort(new InvalidCommand({ path: "", issue })) : Effect.void
    )
  const used = <A, E>(step: Effect.Effect<A, E>) => {
    const use = { definition, mayAdd: false }
    const [finding, relied] = [useChecks?.onUse(use), relying([use], step)]
    return finding ? Effect.andThen(refuseIf(finding), relied) : relied
  }
  const findAll = (filter: Fields, limit: number) => findStored({ collection, filter, limit })
  const checked = <A, E>(query: object, read: Effect.Effect<A, E>) =>
    used(
      suppliedBy(definition)
        ? Effect.andThen(refuseIf(findIssue(definition, query, findAll, useChecks)), read)
        : read
    )
  const exists = (name: string, _id: string) => Effect.map(count(name, { _id }), Boolean)
  const execute: Transaction["execute"] = (operation) => {
    const notFound = checkTarget(operation)
    if (notFound) return orAbort(Effect.fail(notFound))
    const write = unchecked(withUse(operation, definition))
    return definition.declaredReferences
      ? Effect.andThen(orAbort(requireTargets(definition, operation, exists)), write)
      : write
  }
  return {
    get: (id) =>
      Effect.map(used(find({ filter: { _id: String(id) } })), ([document]) =>
        Option.fromUndefinedOr(document)
      ),
    find: withoutOptions((query: object = {}) => checked(query, find(query))),
    count: (filter) => checked({ filter }, count(collection, filter as never)),
    add: (...args) => Effect.flatMap(operations.add(...args), execute),
    update: (...args) => Effect.flatMap(operations.update(...args), execute),
    replace: (...args) => Effect.flatMap(operations.replace(...args), execute),
    delete: (...args) => Effect.flatMap(operations.delete(...args), execute)
  }
}
