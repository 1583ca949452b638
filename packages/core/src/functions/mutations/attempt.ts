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
import type { DeleteDocuments } from "@distri/store/command/Command"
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
import { FileRecords, Holds, writtenBy } from "../../database/node/internal/fileRecords.ts"
import type { WriteError } from "../../database/protocol/DatabaseError.ts"
import type { Documents } from "../../database/protocol/Documents.ts"
import {
  emptyListsNeedLanguage4,
  isLanguageTooOld
} from "../../database/protocol/internal/language.ts"
import { pickDefined } from "../../database/protocol/internal/pickDefined.ts"
import {
  findPendingUpgrades,
  selectionOf,
  validatorOf,
  withChangesOf
} from "../../database/collection/internal/transaction/validators.ts"
import { inMutation, Isolation } from "../../database/caller/internal/isolation.ts"
import { withIds } from "../../database/caller/internal/withIds.ts"
import type { Permit } from "../access/permit.ts"
import type { Write } from "../access/ruled.ts"
import { correcting } from "../corrections/reads.ts"
import { upgraded } from "../stored/upgraded.ts"
import { DbRead } from "../DbRead.ts"
import { type DbError, type DbOperation, DbWrite } from "../DbWrite.ts"
import { attach, type Sent } from "../files/attach.ts"
import { hasFiles, noting } from "../files/seen.ts"
import { Cascades } from "../references/storage.ts"
import type { Returned } from "../dbWrites.ts"
import { copyOf, DraftReader, errorOf, outlived, type Stop } from "./draftReader.ts"
import * as Integrity from "../internal/integrity.ts"
import { isLarge, type RecordedWrite } from "./journal.ts"
import * as Limits from "../internal/limits.ts"
import type { Run } from "../path/ownRun.ts"

type Random = SecureRandom.SecureRandom["Service"]
type Single = Exclude<DbOperation, { readonly _tag: "Batch" }>
type Writing = Effect.Effect<Returned, DbError>

export class Attempt extends DraftReader {
  sent: Sent | undefined

  private readonly random: Random
  private readonly lock = Semaphore.makeUnsafe(1)
  private readonly initial: State
  private readonly own: Run
  /** What the handler has read, as far as that may be a file. */
  private readonly seen: Array<unknown> = []
  /** Of the write that has the lock. */
  private permit: Permit | undefined
  /** Set if that write concerns `integrity`. */
  private intent: Integrity.Intent | undefined
  private madeIntegrity: Integrity.Integrity | undefined

  constructor(host: FunctionHost, random: Random, draft: Draft.Draft, own: Run, stop?: Stop) {
    super(host, draft, own.meter, stop)
    this.own = own
    this.random = random
    this.initial = draft.state
  }

  private readonly write: Write = (definition, operation, permit, visibleIn) =>
    this.lock.withPermit(
      Effect.flatMap(withIds(this.random, operation) as Effect.Effect<DbOperation>, (complete) => {
        this.permit = permit
        this.intent = undefined
        const apply = (allowed: DbOperation) =>
          definition.upgrades === undefined
            ? this.apply(allowed)
            : Effect.andThen(this.upgrade(allowed), this.apply(allowed))
        const applyUnderRules = () =>
          permit?.apply(complete, {
            apply,
            get: (id) =>
              Effect.flatMapEager(this.get(definition.collection, id), (stored) =>
                stored ? upgraded(definition, stored) : Effect.undefined
              ),
            deny: (error) => this.deny(error)
          }) ?? apply(complete)
        const refusal = this.open(definition) ?? this.check(complete)
        if (refusal !== undefined) return refusal
        if (!Integrity.concerns(this.host, definition)) return applyUnderRules()
        const preparing = this.integrity.prepare(
          definition,
          permit?.narrow(complete) ?? complete,
          permit
        )
        return Effect.flatMap(preparing, () => {
          this.intent = { definition, visibleIn }
          return applyUnderRules()
        })
      })
    )

  private get integrity(): Integrity.Integrity {
    return (this.madeIntegrity ??= new Integrity.Integrity({
      ...this.reading,
      sourceOf: (draft) => this.sourceOf(draft),
      get: (collection, id) => this.get(collection, id),
      select: (definition, read) => this.open(definition) ?? this.find(read, Limits.matches),
      apply: (definition, operation) => this.open(definition) ?? this.applyOwn(operation),
      abort: (error) => this.abort(error),
      newId: this.random.ulid
    }))
  }

  /** Runs `handler` in `context`, with `db` on this attempt. */
  provide<A, E>(
    handler: Effect.Effect<A, E>,
    context: Context.Context<never>
  ): Effect.Effect<A, E> {
    const isolated = Context.add(context, Isolation, inMutation)
    const read = this.own.reading(correcting(this.host, this.read, this.reading))
    const write = this.own.writing(this.write)
    const db =
      this.sent && hasFiles(this.initial)
        ? noting(this.seen, this.host.gate, read, write)
        : { read, write }
    const reading = Context.add(isolated, DbRead, db.read)
    return Effect.setContext(handler, Context.add(reading, DbWrite, db.write))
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

  private deny(denial: Error): Effect.Effect<never> {
    return this.permit?.mayBeRefused ? Effect.die(denial) : this.abort(denial)
  }

  private check(operation: DbOperation): Effect.Effect<never> | undefined {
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

  /** Stores the documents that `operation` would update under the current schema, which an update assumes. */
  private upgrade(operation: DbOperation): Effect.Effect<unknown, DbError> {
    const upgrading = Effect.flatMap(
      findPendingUpgrades(operation, (query) =>
        Effect.map(this.find(query, Limits.matches), (found) => found.map(copy))
      ),
      Effect.forEach((upgrade) => {
        // It needs no `ifRev`, because the commit validates the read that found the document.
        const { ifRev: _, ...replacement } = upgrade
        return this.apply(withChangesOf(operation, replacement) ?? replacement)
      })
    )
    // An upgraded document may no longer match, and then the next one moves within the limit.
    return Effect.flatMap(upgrading, ({ length }) =>
      length > 0 && "limit" in operation ? this.upgrade(operation) : Effect.void
    )
  }

  private apply(operation: DbOperation): Writing {
    if (writtenBy(operation).length === 0) return this.applyAlone(operation)
    // An update has to read its document, to tell which files are new there.
    const writing = "id" in operation ? this.applyToMatches(operation) : this.applyAlone(operation)
    return Effect.uninterruptible(Effect.tap(writing, () => this.holdFiles()))
  }

  /** A write of the database itself, in the course of the handler's. */
  private applyOwn(operation: DbOperation): Writing {
    return Effect.suspend(() => {
      const { intent, permit } = this
      this.intent = this.permit = undefined
      const restore = Effect.sync(() => Object.assign(this, { intent, permit }))
      return Effect.ensuring(this.applyAlone(operation), restore)
    })
  }

  private holdFiles(): Effect.Effect<void> {
    const { draft, seen, sent } = this
    return attach(draft, {
      sent,
      seen,
      getRecord: (id) => this.open(Holds) ?? this.read.get(FileRecords, id),
      apply: (operation) => this.applyOwn(operation)
    }).pipe(Effect.catch((error) => this.abort(error)))
  }

  private applyAlone(operation: DbOperation): Writing {
    return Effect.suspend(() => {
      if ("filter" in operation || validatorOf(operation) !== undefined)
        return this.applyToMatches(operation as Single)
      const singles = singlesOf(operation)
      const work = applyToCopy(this.draft, operation)
      const applied =
        singles.length > batchMax ? this.run(work) : this.runOn(singles[0]?.collection ?? "", work)
      return Effect.flatMapEager(applied, ({ draft, result }) => {
        if (result._tag !== "Written") return this.refuse(operation, result)
        const writes = singles.map((single) => ({ operation: single }))
        return this.publish(operation, draft, writes, { id: result.id })
      })
    })
  }

  private applyToMatches(operation: Single): Writing {
    return Effect.gen({ self: this }, function* () {
      const matches = yield* this.find(selectionOf(operation), Limits.matches)
      const denial = this.permit?.check(matches)
      if (denial !== undefined) return yield* this.deny(denial)
      const plain = yield* this.run(applyToCopy(this.draft, operation))
      const isCut =
        plain.result._tag === "Written"
          ? plain.result.matched < matches.length
          : plain.result._tag === "LimitReached"
      const { draft, result } = isCut
        ? yield* this.run(applyToCopy({ ...this.draft, isLarge: true }, operation))
        : plain
      if (result._tag !== "Written") return yield* this.refuse(operation, result)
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
      const { returning: _, ...recorded } = operation as typeof DeleteDocuments.Type
      const writes = [{ operation: recorded, deleted, isLarge: isCut }]
      return yield* this.publish(operation, draft, writes, written)
    })
  }

  private publish(
    operation: DbOperation,
    draft: Draft.Draft,
    writes: ReadonlyArray<RecordedWrite>,
    written: Returned
  ): Writing {
    if (this.hasEnded) return outlived()
    const denial = this.permit?.check(draft.changes.map((each) => (each as Change).after))
    if (denial !== undefined) return this.deny(denial)
    const publish = () => {
      if (this.hasEnded) return outlived()
      this.draft = draft
      const excess = this.addWrites(writes, draft)
      return excess === undefined ? Effect.succeed(written) : this.abort(excess)
    }
    return this.intent ? this.integrity.around(this.intent, operation, draft, publish) : publish()
  }

  /** Fails a write, and reads the documents that made it fail. Matches of a filter have been read. */
  private refuse(operation: DbOperation, refused: Refused): Effect.Effect<never, DbError> {
    const error = errorOf(refused)
    if (!isDbError(error)) return this.abort(Limits.withCure(this.meter.name, error))
    const tried = refused._tag === "BatchRefused" ? refused.position + 1 : 1
    const singles = singlesOf(operation).slice(0, tried)
    const ids = new Set(singles.flatMap(idsOf))
    if (error._tag === "DuplicateKey") ids.add(error.id)
    const { collection } = singles[0]!
    return Effect.andThen(
      Effect.forEach(ids, (id) => this.get(collection, id)),
      Effect.fail(error)
    )
  }
}

/** Whether a commit has failed for a fault of the cloud, so that another node or a later try may succeed. */
export const isFault = (error: WriteError): boolean =>
  error._tag === "Ambiguous" ||
  error._tag === "Unavailable" ||
  error._tag === "Overloaded" ||
  // Language 2 is enabled at its first use, which has to wait until every member has reported its release.
  isLanguageTooOld(error)

/** Without the remainders of cascades, so that a full database lets a tenant be deleted. */
const sizeOf = ({ bytes, collections, documents }: State) => {
  const kept = Tree.get(collections, Cascades.collection)
  return kept
    ? { bytes: bytes - kept.bytes, documents: documents - Base.size(kept) }
    : { bytes, documents }
}

/** An engine may run the work several times, each on a copy of its own. */
const applyToCopy = (original: Draft.Draft, operation: DbOperation) => () => {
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
