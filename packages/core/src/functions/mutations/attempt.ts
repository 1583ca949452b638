/**
 * One run of a mutation's handler, on a draft of this node's replica.
 *
 * Each write is applied to the draft at once, so the handler can catch its error and read its effect. Whatever
 * the handler learns is recorded as a read with a hash, which every node computes again at the commit
 * (`store/apply/conflicts.ts`):
 *
 * - A write by id that succeeds tells nothing. It is applied again at the commit, so increments do not conflict.
 * - A write that fails is a read of the documents that made it fail.
 * - A write by filter, or one whose outcome only the application's schema can check, is a read of its matches.
 *
 * Any other refusal cannot be validated, so it ends the mutation even if the handler catches it.
 *
 * **Gotchas**
 *
 * The fibers of a handler may pause or be interrupted anywhere. So writes take turns, each changes a copy of the
 * draft, and its last step publishes that copy.
 */
import * as Context from "effect/Context"
import type * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Semaphore from "effect/Semaphore"
import { applyOperation } from "@distri/store/apply/apply"
import type * as Draft from "@distri/store/apply/Draft"
import type { DeleteDocuments, Update, UpdateDocument } from "@distri/store/command/Command"
import { batchMax } from "@distri/store/command/Limits"
import type { Refused } from "@distri/store/command/Refusal"
import * as Validate from "@distri/store/command/validate"
import * as Base from "@distri/store/state/Base"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { copy } from "@distri/store/value/Copy"
import type { Change } from "@distri/store/watch/Change"
import * as Work from "@distri/store/Work"
import type { FunctionHost } from "../../database/node/FunctionHost.ts"
import { create } from "../../database/collection/internal/createCollection.ts"
import {
  completionOf,
  isDependent,
  resolveAll
} from "../../database/collection/internal/defaults/completeUpdate.ts"
import type { WriteError } from "../../database/protocol/DatabaseError.ts"
import type { Documents } from "../../database/protocol/Documents.ts"
import { emptyListsNeedLanguage4 } from "../../database/protocol/internal/language.ts"
import { pickDefined } from "../../database/protocol/internal/pickDefined.ts"
import {
  selectionOf,
  validatorOf
} from "../../database/collection/internal/transaction/validators.ts"
import { inMutation, Isolation } from "../../database/caller/internal/isolation.ts"
import { withIds } from "../../database/caller/internal/withIds.ts"
import { explainDuplicate } from "../../database/node/internal/removedFields.ts"
import { type Candidates, Corrected } from "../corrections/missingDefaults.ts"
import { DbRead } from "../DbRead.ts"
import { type DbError, type DbOperation, DbWrite } from "../DbWrite.ts"
import type { Returned } from "../dbWrites.ts"
import type { Sent } from "../files/attach.ts"
import * as Limits from "../internal/limits.ts"
import type { Run } from "../path/ownRun.ts"
import type { Hooks, Writer, WriteRequest, Writing, WritingRun } from "../path/Stage.ts"
import { Cascades } from "../references/storage.ts"
import { Uncounted } from "../stored/uncounted.ts"
import { copyOf, DraftReader, errorOf, outlived, type OwnDraft, type Stop } from "./draftReader.ts"
import { isLarge, type RecordedWrite } from "./journal.ts"

type Random = SecureRandom.SecureRandom["Service"]
type Single = Exclude<DbOperation, { readonly _tag: "Batch" }>

/** A write that the store has accepted on `draft`, a copy of the attempt's. */
interface Tried {
  readonly draft: OwnDraft
  readonly writes: ReadonlyArray<RecordedWrite>
  readonly written: Returned
}

export class Attempt extends DraftReader {
  sent: Sent | undefined

  private readonly random: Random
  private readonly lock = Semaphore.makeUnsafe(1)
  private readonly initial: State
  private readonly own: Run
  private corrected: Corrected | undefined

  constructor(host: FunctionHost, random: Random, draft: Draft.Draft, own: Run, stop?: Stop) {
    super(host, draft, own.meter, stop)
    this.own = own
    this.random = random
    this.initial = draft.state
  }

  /** Runs `handler` in `context`, with `db` on this attempt. */
  provide<A, E>(
    handler: Effect.Effect<A, E>,
    context: Context.Context<never>
  ): Effect.Effect<A, E> {
    const isolated = Context.add(context, Isolation, inMutation)
    const writer = this.makeWriter()
    const reading = Context.add(isolated, DbRead, this.own.reading(writer))
    return Effect.setContext(handler, Context.add(reading, DbWrite, this.own.writing(writer)))
  }

  /** Whether the cloud has the collections and the language that the commit needs. */
  get canCommit(): boolean {
    return (
      this.missing.size === 0 && (this.initial.language >= 4 || this.needsLanguage4 === undefined)
    )
  }

  /** Makes the error for the nodes that lack it. */
  private get needsLanguage4() {
    if (this.draft.emptyLists === "shared") return emptyListsNeedLanguage4
    return isLarge(this) ? Limits.needsLanguage4 : undefined
  }

  /** Adds what `canCommit` lacks, so that the next attempt can commit. */
  prepare(documents: Documents): Effect.Effect<unknown, WriteError> {
    if (this.missing.size === 0)
      return Effect.flatMap(this.host.enableLanguage(4), (outdated) =>
        outdated.length === 0 ? Effect.void : Effect.fail(this.needsLanguage4!(outdated))
      )
    const creating = Effect.forEach(this.missing, (definition) => create(documents, definition))
    return creating as Effect.Effect<unknown, WriteError>
  }

  /** The documents whose missing defaults should be stored before another attempt (DB84). */
  incompleteAt(exit: Exit.Exit<unknown, unknown>): Candidates | undefined {
    // A failure of the handler itself, such as the end of a dry run, commits no corrections.
    return (
      this.tooMany ?? (this.aborted || exit._tag === "Success" ? this.corrected?.excess : undefined)
    )
  }

  /** Takes the exit of the handler, and returns that of the attempt. */
  end<A, E>(exit: Exit.Exit<A, E>): Exit.Exit<A, E> {
    this.hasEnded = true
    return this.aborted ?? exit
  }

  /** Whether the writes need room in the database. */
  get grows(): boolean {
    const [before, after] = [sizeOf(this.initial), sizeOf(this.draft.state)]
    return after.bytes > before.bytes || after.documents > before.documents
  }

  private makeWriter(): Writer {
    const { dependOn, followCascades, meter, readerOf, source } = this.reading
    return {
      meter,
      source,
      followCascades,
      dependOn,
      readerOf,
      states: undefined,
      stored: this.read,
      sent: this.sent,
      newId: this.random.ulid,
      uncounted: (collection) => {
        const { uncounted } = this.draft
        if (!uncounted.has(collection)) uncounted.set(collection, new Uncounted())
        return uncounted.get(collection)!
      },
      onCorrection: (definition, stored) =>
        (this.corrected ??= new Corrected()).add(definition, stored),
      get: (collection, id) => this.get(collection, id),
      hasRead: (collection, id) => this.hasRead(collection, id),
      select: (definition, read) => this.open(definition) ?? this.find(read, Limits.matches),
      inTurn: (request, send) =>
        this.lock.withPermit(Effect.suspend(() => this.validate(request, send))),
      apply: (request, hooks) => Effect.suspend(() => this.apply(request, hooks)),
      open: (definition) => this.open(definition),
      abort: (error) => this.abort(error)
    }
  }

  private validate(request: WriteRequest, send: (valid: WriteRequest) => Writing): Writing {
    const { definition } = request
    return Effect.flatMapEager(
      withIds(this.random, request.operation) as Effect.Effect<DbOperation>,
      (operation) =>
        this.open(definition) ?? this.check(operation) ?? send({ definition, operation })
    )
  }

  private check(operation: DbOperation): Effect.Effect<never> | undefined {
    const excess = this.checkSize(operation)
    if (excess !== undefined) return this.abort(excess)
    for (const single of singlesOf(operation)) {
      const invalid = Validate.check(single)
      if (invalid !== undefined)
        return this.abort(Limits.withCure(this.meter.name, errorOf(invalid)))
    }
    // The documents in the result of the batch are its outcome.
    return "returning" in operation && !("filter" in operation)
      ? this.abort(new Error("a write of a mutation has no returning; read the document with db"))
      : undefined
  }

  private apply(request: WriteRequest, hooks: Hooks | undefined): Writing {
    const { hasFiles, operation } = request
    // An update has to read its document, to tell which files are new there.
    const readsMatches =
      "filter" in operation || validatorOf(operation) || (hasFiles && "id" in operation)
    const trying = readsMatches ? this.tryOnMatches(request, hooks) : this.tryById(request)
    return Effect.flatMapEager(trying, (tried) =>
      hooks ? this.publishChecked(request, hooks, tried) : this.publish(tried)
    )
  }

  /** An update that depends on its document for defaults reads it only if its guard fails (DB82). */
  private tryById(request: WriteRequest): Effect.Effect<Tried, DbError> {
    if (!isDependent(request.operation)) return this.tryUnread(request)
    const { guard } = completionOf(request.operation)!
    if (guard === undefined) return this.tryOnMatches(request)
    const { upsert: _, ...update } = request.operation as typeof UpdateDocument.Type
    const operation = { ...update, if: { $and: [update.if ?? {}, guard] } }
    return Effect.catchEager(this.tryUnread({ ...request, operation }), () =>
      this.tryOnMatches(request)
    )
  }

  private tryUnread(request: WriteRequest): Effect.Effect<Tried, DbError> {
    const { operation } = request
    const singles = singlesOf(operation)
    const work = applyToCopy(this.draft, operation)
    const applied =
      singles.length > batchMax ? this.run(work) : this.runOn(singles[0]?.collection ?? "", work)
    return Effect.flatMapEager(applied, ({ draft, result }) => {
      if (result._tag !== "Written") return this.refuse(request, result)
      const writes = singles.map((single) => ({ operation: single }))
      return Effect.succeed({ draft, writes, written: { id: result.id } })
    })
  }

  private tryOnMatches(request: WriteRequest, hooks?: Hooks): Effect.Effect<Tried, DbError> {
    const operation = request.operation as Single
    return Effect.gen({ self: this }, function* () {
      const matches = yield* this.find(selectionOf(operation), Limits.matches)
      if (hooks && "filter" in operation)
        yield* hooks.checkMatches({ ...request, matches }, this.own as WritingRun) ?? Effect.void
      const operations = isDependent(operation)
        ? yield* resolveAll(operation as Update, matches)
        : [operation]
      const resolved = (
        operations.length > 1 ? { _tag: "Batch", operations } : operations[0]
      ) as DbOperation
      const plain = yield* this.run(applyToCopy(this.draft, resolved))
      const isCut =
        plain.result._tag === "Written"
          ? plain.result.matched < matches.length
          : errorOf(plain.result)._tag === "LimitReached"
      const { draft, result } = isCut
        ? yield* this.run(applyToCopy({ ...this.draft, isLarge: true }, resolved))
        : plain
      if (result._tag !== "Written") return yield* this.refuse(request, result)
      const validator = validatorOf(operation)
      for (const change of draft.changes)
        if (validator !== undefined && change.kind !== "dropped" && change.after !== undefined)
          yield* validator
            .check(copy(change.after.document))
            .pipe(Effect.catch((error) => this.abort(error)))
      const deleted =
        operation._tag === "DeleteDocuments"
          ? matches.map(({ document }) => document["_id"])
          : undefined
      const { found, id, matched, modified } = result
      const written = { matched, modified, ...pickDefined({ id, found: copy(found) }) }
      const writes = operations.map((each) => {
        const { returning: _, ...recorded } = each as typeof DeleteDocuments.Type
        return { operation: recorded, deleted, isLarge: isCut }
      })
      return { draft, writes, written }
    })
  }

  private publishChecked(request: WriteRequest, hooks: Hooks, tried: Tried): Writing {
    const { draft } = tried
    const run = this.own as WritingRun
    const changes = draft.changes as ReadonlyArray<Change>
    const applied = { ...request, draft, changes, after: this.sourceOf(draft) }
    const publish = () =>
      Effect.flatMapEager(this.publish(tried), (written) =>
        Effect.mapEager(hooks.follow(applied, run) ?? Effect.void, () => written)
      )
    const publishing = Effect.uninterruptibleMask(publish)
    const checking = request.isCorrection ? undefined : hooks.check(applied, run)
    return checking ? Effect.flatMapEager(checking, () => publishing) : publishing
  }

  private publish({ draft, writes, written }: Tried): Writing {
    if (this.hasEnded) return outlived()
    this.draft = draft
    const excess = this.addWrites(writes, draft)
    return excess === undefined ? Effect.succeed(written) : this.abort(excess)
  }

  /** Fails a write, and reads the documents that made it fail. Matches of a filter have been read. */
  private refuse(
    { definition, operation }: WriteRequest,
    refused: Refused
  ): Effect.Effect<never, DbError> {
    const error = errorOf(refused)
    if (!isDbError(error)) return this.abort(Limits.withCure(this.meter.name, error))
    const tried = refused._tag === "BatchRefused" ? refused.position + 1 : 1
    const singles = singlesOf(operation).slice(0, tried)
    const ids = new Set(singles.flatMap(idsOf))
    if (error._tag === "DuplicateKey") {
      ids.add(error.id)
      const cause = explainDuplicate(this.draft.state, definition, error.index)
      if (cause) Object.defineProperty(error, "message", { value: `${error.message}; ${cause}` })
    }
    const { collection } = singles[0]!
    return Effect.andThen(
      Effect.forEach(ids, (id) => this.get(collection, id)),
      Effect.fail(error)
    )
  }
}

/** Without the remainders of cascades, so that a full database lets a tenant be deleted. */
const sizeOf = ({ bytes, collections, documents }: State) => {
  const kept = Tree.get(collections, Cascades.collection)
  return kept
    ? { bytes: bytes - kept.bytes, documents: documents - Base.size(kept) }
    : { bytes, documents }
}

/** An engine may run the work several times, each on a copy of its own. */
const applyToCopy = (original: OwnDraft, operation: DbOperation) => () => {
  const draft = copyOf(original)
  return Work.andThen(applyOperation(draft, operation), (result) => ({ draft, result }))
}

const singlesOf = (operation: DbOperation): ReadonlyArray<Single> =>
  operation._tag === "Batch" ? operation.operations : [operation]

const idsOf = (operation: Single): ReadonlyArray<string> => {
  if (operation._tag === "AddDocument") return [String(Validate.documentOf(operation)["_id"])]
  return "id" in operation ? [operation.id] : []
}

const isDbError = (error: { readonly _tag: string }): error is DbError =>
  error._tag === "DuplicateKey" ||
  error._tag === "DocumentNotFound" ||
  error._tag === "ConditionFailed"
