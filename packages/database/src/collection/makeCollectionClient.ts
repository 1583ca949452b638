/** Implements `CollectionClient` on untyped `Documents`: encodes writes, decodes reads and events. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Stream from "effect/Stream"
import * as Result from "effect/Result"
import type { AddDocument, UserOperation } from "@distri/store/command/Command"
import { BatchRefused, InvalidCommand, InvalidDocument } from "@distri/store/command/Refusal"
import type { Written } from "@distri/store/command/Result"
import type { Query } from "@distri/store/query/Query"
import type { Fields } from "@distri/store/value/Value"
import { pinOf } from "@distri/rpc/calls/pin"
import { batchMax, documentMaxBytes } from "@distri/store/command/Limits"
import * as Canonical from "@distri/store/value/Canonical"
import { copy } from "@distri/store/value/Copy"
import type { Definition, DocumentSchema } from "./schema/Definition.ts"
import type {
  Added,
  CollectionClient,
  CollectionWrites,
  DecodeOptions,
  OnUndecodable
} from "./CollectionClient.ts"
import { AddAllFailed, DocumentDecodeError } from "./schema/CollectionError.ts"
import type {
  ChangeEvent,
  Documents,
  Found,
  LiveResult,
  PageOptions,
  WriteOptions
} from "../protocol/Documents.ts"
import * as IndexBuilds from "./IndexBuilds.ts"
import { checked, findInTyped } from "./checkedDocuments.ts"
import { checkingReferences } from "./checkedReferences.ts"
import { create, storedDefinition } from "./createCollection.ts"
import * as DocumentCodec from "./schema/documentCodec.ts"
import { checkTarget } from "./schema/impossibleId.ts"
import { migrate } from "./migration.ts"
import { refusingOutdated } from "./outdatedReads.ts"
import * as ReplaceDocument from "./replaceDocument.ts"
import { refusingTextOrder } from "./schema/textOrder.ts"
import { markDefaults } from "./defaults.ts"
import * as TypedOperations from "./typedOperations.ts"
import { using, usingInBatches } from "./uses.ts"
import { checkingVectors } from "./schema/vectorFields.ts"
import { dieWith, failWith, guard, ofAdd, ofCollection, ofOperations } from "./writeOptions.ts"
import type { TypedQueries } from "./TypedQueries.ts"
import { Unchanged } from "./schema/unchanged.ts"

export const make = <S extends DocumentSchema, E>(
  given: Documents<E>,
  definition: Definition<S>,
  { onUndecodable: defaultPolicy = "fail" }: DecodeOptions = {}
): CollectionClient<S, E> => {
  type Client = CollectionClient<S, E>
  const { collection } = definition
  const documents = documentsFor(given, definition)
  const codec = DocumentCodec.make(definition)
  const writes = makeWrites(documents, definition, codec)
  const { operations } = writes
  const reportUndecodable = (errors: ReadonlyArray<DocumentDecodeError>, policy = defaultPolicy) =>
    applyPolicy(policy, errors)

  const read = Effect.fnUntraced(function* (
    query?: Parameters<Client["read"]>[0],
    options?: PageOptions & DecodeOptions
  ) {
    const page = yield* checked(findInTyped.read, query, options, () =>
      documents.read(untypedQuery(collection, query), options)
    )
    const found: Array<Found<S["Type"]>> = []
    const undecodable: Array<DocumentDecodeError> = []
    for (const stored of page.found) {
      const decoded = yield* Effect.result(codec.decode(stored))
      if (decoded._tag === "Success") found.push(decoded.success)
      else undecodable.push(decoded.failure)
    }
    if (undecodable.length === 0) return { ...page, found }
    yield* reportUndecodable(undecodable, options?.onUndecodable)
    return { ...page, found, undecodable }
  })

  const client = refusingTextOrder<Client>(definition, {
    ...makeTypedQueries<S, E>(documents, collection, codec, reportUndecodable),
    ...writes,
    operations: usingInBatches(operations, definition),
    ...makeDefinitionChanges(given, definition),
    // Neither a reference to a missing document nor a missing index must keep a document from being migrated.
    migrate: migrate(given, definition),
    // The cast narrows `Written` to `Added`. Despite `never`, `add` can fail, as `Client` declares.
    add: (document, options) =>
      Effect.flatMap(operations.add(document), (operation) =>
        documents.execute(operation, options)
      ) as Effect.Effect<Added<S>, never>,
    addAll: (all, options) =>
      pinOf(documents)(addAll(documents.execute, operations.add, all, options)),
    get: (id, options) =>
      Effect.flatMap(documents.get(collection, id, options), (found) =>
        Option.isNone(found) ? Effect.succeedNone : codec.decodeSome(found.value)
      ),
    read: read as Client["read"],
    stream: (query, options) =>
      Stream.paginate(options?.cursor, (cursor) =>
        Effect.map(read(query, { ...options, cursor, total: false }), ({ found, next }) => [
          found,
          next === undefined ? Option.none() : Option.some<string | undefined>(next)
        ])
      ),
    count: (filter, options) => documents.count(collection, asFilter(filter), options),
    explain: (query, options) =>
      checked(findInTyped.explain, query, options, () =>
        documents.explain(untypedQuery(collection, query), options)
      ),
    watch: ({ filter, onUndecodable = defaultPolicy, ...options } = {}) =>
      documents
        .watch({ ...options, collection, filter: asFilter(filter) })
        .pipe(
          Stream.mapEffect(decodeOrReport(decodeEvent(codec), onUndecodable)),
          Stream.filter(Predicate.isNotUndefined)
        )
  })
  return checkingVectors(definition, client)
}

/** With the checks that need the definition. */
const documentsFor = <E>(given: Documents<E>, definition: Definition<DocumentSchema>) =>
  checkingReferences(refusingOutdated(using(given, definition), definition), definition)

/** These change the indexes, and so are no use that would miss one. */
const makeDefinitionChanges = <E>(
  documents: Documents<E>,
  definition: Definition<DocumentSchema>
) => ({
  create: create(documents, definition),
  alter: Effect.suspend(() =>
    IndexBuilds.run(documents, { _tag: "AlterCollection", ...storedDefinition(definition) })
  ),
  drop: documents.execute({ _tag: "DeleteCollection", collection: definition.collection })
})

const guardWrites = guard("", ofCollection, failWith)
const guardOperations = guard("operations.", { ...ofOperations, ...ofAdd }, dieWith)

/**
 * The updates, replacements and deletes. Each builds its operation with the schema, executes it, and decodes
 * the documents that it returns.
 */
const makeWrites = <S extends DocumentSchema, E>(
  documents: Documents<E>,
  definition: Definition<S>,
  codec: DocumentCodec.DocumentCodec<S["Type"]>
): CollectionWrites<S, E> => {
  const operations = TypedOperations.make(definition, codec, markDefaults)
  const send: Documents<E>["execute"] = (operation, options) => {
    const notFound = checkTarget(operation)
    return notFound ? Effect.fail(notFound) : documents.execute(operation, options)
  }
  const replace = ReplaceDocument.make({ execute: send, get: documents.get }, definition)

  const execute = (
    operation: Effect.Effect<UserOperation, InvalidDocument>,
    { idempotencyKey, timeout }: WriteOptions = {}
  ) => Effect.flatMap(operation, (encoded) => send(encoded, { idempotencyKey, timeout }))

  // A result has `found` only if the write had the option `returning`.
  const withDecodedDocuments = (written: Written) =>
    written.found === undefined
      ? Effect.succeed<unknown>(written)
      : Effect.map(Effect.forEach(written.found, codec.decode), (found) => ({
          ...written,
          found,
          document: found[0]?.document
        }))
  // TypeScript cannot resolve the result type, which depends on that option.
  const decodeResult = <E2>(result: Effect.Effect<Written, E2>) =>
    Effect.flatMap(result, withDecodedDocuments) as never
  const write = (...args: Parameters<typeof execute>) => decodeResult(execute(...args))
  /** Like `write`, but returns only the affected document, as an `Option`. */
  const findAndModify = (...args: Parameters<typeof execute>) =>
    Effect.flatMap(execute(...args), ({ found }) =>
      found?.[0] === undefined ? Effect.succeedNone : codec.decodeSome(found[0])
    )

  return guardWrites<CollectionWrites<S, E>>({
    update: (id, changes, options) => write(operations.update(id, changes, options), options),
    updateOne: (filter, changes, options) =>
      write(operations.updateOne(filter, changes, options), options),
    updateAll: (filter, changes, options) =>
      write(operations.updateAll(filter, changes, options), options),
    findOneAndUpdate: (filter, changes, { returning = "before", ...options } = {}) =>
      findAndModify(operations.updateOne(filter, changes, { ...options, returning }), options),
    replace: (document, options) =>
      decodeResult(
        Effect.flatMap(codec.encode(document), (encoded) =>
          pinOf(documents)(replace(encoded, options))
        )
      ),
    delete: (id, options) => write(operations.delete(id, options), options),
    deleteOne: (filter, options) => write(operations.deleteOne(filter, options), options),
    deleteAll: (filter, options) => write(operations.deleteAll(filter, options), options),
    findOneAndDelete: (filter, options) =>
      findAndModify(operations.deleteOne(filter, { ...options, returning: "before" }), options),
    operations: guardOperations(operations)
  })
}

const loggedIdsMax = 10

const warnSkipped = ([first, ...more]: ReadonlyArray<DocumentDecodeError>) => {
  const ids = more
    .slice(0, loggedIdsMax)
    .map(({ id }) => `"${id}"`)
    .join(", ")
  const others =
    more.length === 0
      ? ""
      : `\n${more.length} more on this page: ${ids}${more.length > loggedIdsMax ? ", ..." : ""}`
  return Effect.logWarning(`skipped a document: ${first!.message}${others}`)
}

/** Applies the caller's `onUndecodable` policy to one or more decode errors. */
const applyPolicy = (
  policy: OnUndecodable,
  errors: ReadonlyArray<DocumentDecodeError>
): Effect.Effect<void, DocumentDecodeError> => {
  if (policy === "fail") return Effect.fail(errors[0]!)
  return policy === "skip"
    ? warnSkipped(errors)
    : Effect.forEach(errors, (error) => policy(error), { discard: true })
}

// TypeScript cannot compare the path types of a generic schema, so the cast goes through `unknown`.
const asFilter = (filter: unknown) => filter as Fields | undefined

const untypedQuery = (
  collection: string,
  { filter, sort }: { readonly filter?: unknown; readonly sort?: unknown } = {}
): Query => ({
  collection,
  ...(filter === undefined ? {} : { filter: filter as Fields }),
  ...(sort === undefined ? {} : { sort: sort as NonNullable<Query["sort"]> })
})

const decodeEvent = <D>(codec: DocumentCodec.DocumentCodec<D>) =>
  Effect.fnUntraced(function* (event: ChangeEvent) {
    if (event.kind === "ready") return event
    if (event.kind === "initial") return { ...event, ...(yield* codec.decode(event)) }
    const { after, before, ...rest } = event
    const { token, version: rev } = event
    const decodedAfter =
      after === undefined
        ? undefined
        : yield* Effect.mapError(
            codec.decode({ document: after, rev }),
            (error) => new DocumentDecodeError({ ...error, resume: token })
          )
    // An undecodable `before` is omitted, so that the change that repairs a document is still delivered.
    const decodedBefore =
      before === undefined
        ? undefined
        : yield* Effect.option(codec.decode({ document: before, rev }))
    return {
      ...rest,
      ...(decodedBefore?._tag === "Some" ? { before: decodedBefore.value.document } : {}),
      ...(decodedAfter === undefined ? {} : { after: decodedAfter.document })
    }
  })

/** Returns undefined for an event that is skipped. */
const decodeOrReport =
  <D>(decode: ReturnType<typeof decodeEvent<D>>, policy: OnUndecodable) =>
  (event: ChangeEvent): Effect.Effect<ChangeEvent<D> | undefined, DocumentDecodeError> =>
    Effect.catchTag(decode(event), "DocumentDecodeError", (error) => {
      const reported = applyPolicy(policy, [error])
      if (event.kind !== "left") return Effect.as(reported, undefined)
      // `left` means that the document no longer matches the filter, which the consumer must still learn.
      // Only `after` can fail decoding, so the event is delivered without it.
      const { after: _, ...withoutAfter } = event
      return Effect.andThen(reported, Effect.orDie(decode(withoutAfter)))
    })

type Add = typeof AddDocument.Type

/** A batch holds no more bytes than the largest document, so it also fits into one log entry. */
const batchMaxBytes = documentMaxBytes

/**
 * Adds any number of documents, in batches that each fit into one log entry.
 *
 * Returns the number of added documents. Encodes all of them before the first write. Each batch is atomic,
 * but the whole is not.
 */
const addAll = Effect.fnUntraced(function* <E, D>(
  execute: Documents<E>["execute"],
  toOperation: (document: D) => Effect.Effect<Add, InvalidDocument>,
  documents: Iterable<D>,
  options: WriteOptions = {}
): Effect.fn.Return<number, AddAllFailed<E>> {
  const { idempotencyKey: key } = options
  const batches = yield* toBatches(toOperation, documents)
  // The last batch has the longest idempotency key. Check it before anything is written.
  if (key !== undefined && batches.length > 0 && !Canonical.isId(batchKey(key, batches.length - 1)))
    return yield* new AddAllFailed<E>({ added: 0, reason: keyTooLongError(batches.length) })
  let added = 0
  for (const [index, operations] of batches.entries()) {
    // Batching is deterministic, so a retry sends the same batch under the same key.
    const batchOptions =
      key === undefined ? options : { ...options, idempotencyKey: batchKey(key, index) }
    yield* Effect.mapError(execute({ _tag: "Batch", operations }, batchOptions), (error) =>
      error instanceof BatchRefused
        ? documentError({ added, position: added + error.position, reason: error.reason })
        : new AddAllFailed<E>({ added, reason: error })
    )
    added += operations.length
  }
  return added
})

const batchKey = (key: string, index: number) => `${key}/${index}`

const keyTooLongError = (batchCount: number) =>
  new InvalidCommand({
    path: "idempotencyKey",
    issue: `with "/${batchCount - 1}", for the last of ${batchCount} batches, the key must be a string of at most 128 bytes`
  })

const toBatches = Effect.fnUntraced(function* <D>(
  toOperation: (document: D) => Effect.Effect<Add, InvalidDocument>,
  documents: Iterable<D>
) {
  const batches: Array<Array<Add>> = []
  let batch: Array<Add> = []
  let batchBytes = 0
  let documentCount = 0
  for (const document of documents) {
    const position = documentCount++
    const add = yield* Effect.mapError(toOperation(document), (reason) =>
      documentError({ added: 0, position, reason })
    )
    const canonical = Canonical.of(add.document)
    if (canonical._tag === "Issue") {
      const { issue, path } = canonical
      return yield* documentError({
        added: 0,
        position,
        reason: new InvalidDocument({ path, issue })
      })
    }
    const fitsInBatch = batch.length < batchMax && batchBytes + canonical.bytes <= batchMaxBytes
    if (batches.length === 0 || !fitsInBatch) {
      batch = []
      batches.push(batch)
      batchBytes = 0
    }
    // An iterator may go on to change what it has yielded.
    batch.push(copy(add))
    batchBytes += canonical.bytes
  }
  return batches
})

/** The failure for the document at `position` in the input. */
const documentError = (fields: {
  readonly added: number
  readonly position: number
  readonly reason: AddAllFailed["reason"]
}) => new AddAllFailed<never>(fields)

/**
 * Implements `aggregate`, `distinct` and `live` of a typed collection, on untyped `Documents`.
 *
 * Applies the `onUndecodable` policy to documents that do not match the schema.
 */
type HandleUndecodable = (
  errors: ReadonlyArray<DocumentDecodeError>,
  policy: OnUndecodable | undefined
) => Effect.Effect<void, DocumentDecodeError>

// TypeScript cannot compare the path types of a generic schema, so queries and filters are typed as `object`.
const makeTypedQueries = <S extends DocumentSchema, E>(
  documents: Documents<E>,
  collection: string,
  codec: DocumentCodec.DocumentCodec<S["Type"]>,
  handleUndecodable: HandleUndecodable
): TypedQueries<S, E> => ({
  aggregate: (aggregation: object, options) =>
    documents.aggregate({ ...aggregation, collection }, options) as Effect.Effect<never>,
  distinct: (path, filter: object | undefined, options) =>
    documents.distinct(collection, path, filter as Fields, options) as Effect.Effect<never>,
  live: (query: object = {}, { onUndecodable, ...options } = {}) =>
    Stream.mapEffect(
      documents.live({ ...query, collection }, options),
      makeLiveDecoder(codec, handleUndecodable, onUndecodable)
    )
})

/**
 * Decodes a live query's results. An unchanged document is decoded once: it stays the same object, or, if it
 * is undecodable, `policy` is applied to it only once.
 */
const makeLiveDecoder = <D>(
  codec: DocumentCodec.DocumentCodec<D>,
  handleUndecodable: HandleUndecodable,
  policy?: OnUndecodable
) => {
  const cache = new Unchanged<Found, Found<D> | DocumentDecodeError>()
  return Effect.fnUntraced(function* (result: LiveResult) {
    const found: Array<Found<D>> = []
    const undecodable: Array<DocumentDecodeError> = []
    const newlyUndecodable: Array<DocumentDecodeError> = []
    for (const stored of result.found) {
      let decoded = cache.get(stored)
      if (decoded === undefined) {
        decoded = cache.set(stored, Result.merge(yield* Effect.result(codec.decode(stored))))
        if ("_tag" in decoded) newlyUndecodable.push(decoded)
      }
      if ("_tag" in decoded) undecodable.push(decoded)
      else found.push(decoded)
    }
    if (newlyUndecodable.length > 0) yield* handleUndecodable(newlyUndecodable, policy)
    return { ...result, found, ...(undecodable.length > 0 && { undecodable }) }
  })
}
