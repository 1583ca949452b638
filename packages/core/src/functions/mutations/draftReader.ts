/** The reads of an attempt (`attempt.ts`): runs each on the draft, and records it for the commit to validate. */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import { applyOperation } from "@distri/store/apply/apply"
import { type ReadResult, runRead } from "@distri/store/apply/conflicts"
import * as Draft from "@distri/store/apply/Draft"
import type { Read } from "@distri/store/command/Command"
import { matchesMax } from "@distri/store/command/Limits"
import type { Refused } from "@distri/store/command/Refusal"
import * as Validate from "@distri/store/command/validate"
import type { Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { isId } from "@distri/store/value/Canonical"
import * as Work from "@distri/store/Work"
import type { Any } from "../../database/collection/Collection.ts"
import type { FunctionHost } from "../../database/node/FunctionHost.ts"
import { storedDefinition } from "../../database/collection/internal/createCollection.ts"
import { suppliedBy } from "../../database/collection/internal/upgrades/supplied.ts"
import { reject } from "../../database/protocol/internal/refusals.ts"
import { Redirect } from "../../rpc/RequestContext.ts"
import { Overloaded } from "../../rpc/RpcError.ts"
import type { Candidates } from "../corrections/missingDefaults.ts"
import type { Reading } from "../corrections/reads.ts"
import type { Source } from "../stored/scan.ts"
import type { Uncounted } from "../stored/uncounted.ts"
import type { DbRead } from "../DbRead.ts"
import { Cascades, markerId } from "../references/storage.ts"
import { Journal } from "./journal.ts"
import * as Limits from "../internal/limits.ts"
import type { Meter } from "../internal/meter.ts"
import { correctedIn } from "../queries/reader.ts"

/** Ends a run early, at the first read for which it is true. */
export type Stop = (read: Read) => boolean

/** The mutations of one commit run on each other's drafts, and so share `uncounted`. */
export type OwnDraft = Draft.Draft & { readonly uncounted: Map<string, Uncounted> }

export class DraftReader extends Journal {
  /** The collections that exist only in the draft. No commit can validate a read of them. */
  readonly missing = new Set<Any>()

  /** Has the writes so far. Each write replaces it, and none changes it. */
  draft: OwnDraft
  stoppedAt: Read | undefined
  /** Whether an engine could not load documents for it. */
  isUnavailable = false
  /** Set if that was for lack of memory. */
  overloaded: Overloaded | undefined
  /** The candidates of a read that has ended the run. */
  protected tooMany: Candidates | undefined
  protected readonly host: FunctionHost
  private readonly stop: Stop | undefined
  protected aborted: Exit.Exit<never> | undefined
  protected hasEnded = false
  private followsCascades = false

  constructor(host: FunctionHost, draft: Draft.Draft, meter: Meter, stop?: Stop) {
    super(meter)
    this.stop = stop
    this.host = host
    const { uncounted = new Map() } = draft as Partial<OwnDraft>
    this.draft = { ...draft, updatedBytes: 0, isLarge: false, uncounted }
  }

  protected readonly reading: Reading = {
    meter: this.meter,
    source: () => this.sourceOf(this.draft),
    followCascades: () => {
      // The first cascade that is too large creates the collection.
      if (this.followsCascades || !Draft.getCollection(this.draft, Cascades.collection))
        return Effect.void
      this.followsCascades = true
      return this.get(Cascades.collection, markerId)
    },
    dependOn: (definition, { candidates, examined }) => {
      // Once it has counted, the census may find that this read needs no correction.
      if (examined > matchesMax && this.host.censuses.running(definition)?.isComplete === false)
        return this.leave(new Error(`it still looks for outdated ${definition.collection}`))
      if (examined <= matchesMax) return this.select(candidates, Limits.corrected)
      if (suppliedBy(definition)?.hasDefaults)
        this.tooMany ??= { definition, filter: candidates.filter }
      return this.abort(Limits.errorOf(this.meter.name, Limits.corrected))
    },
    readerOf: (state) => correctedIn(this.host, state, this.meter)
  }

  /** Reads the documents as they are stored. */
  protected readonly read: DbRead["Service"] = {
    get: (definition, id) => this.open(definition) ?? this.get(definition.collection, id),
    find: (definition, { skip = 0, ...query }) =>
      this.open(definition) ?? (skip === 0 ? this.find(query) : this.findPast(query, skip)),
    // For a count, the hash is the count itself.
    count: (definition, query) =>
      this.open(definition) ?? Effect.map(this.select(query), ({ hash }) => hash),
    // The log cannot validate groups, so it validates the documents that they are made of.
    group: (definition, query, grouping) =>
      this.open(definition) ??
      Effect.andThen(
        this.select({ collection: query.collection, filter: query.filter ?? {} }, Limits.grouped),
        this.host.groupAt(this.draft.state, { ...query, isForLog: true }, grouping).pipe(
          Effect.catchTag(["Unavailable", "Overloaded"], (error) => this.leave(error)),
          Effect.orDie,
          (groups) => this.meter.track(groups)
        )
      )
  }

  protected sourceOf({ state, uncounted }: OwnDraft): Source {
    return { host: this.host, state, run: (begin) => this.run(begin), isForLog: true, uncounted }
  }

  protected abort(error: unknown): Effect.Effect<never> {
    return (this.aborted ??= Exit.die(error))
  }

  /** An engine cannot load the documents. That is no outcome of the mutation, so another node continues. */
  private leave(error: Error): Effect.Effect<never> {
    this.isUnavailable = true
    if (error instanceof Overloaded) this.overloaded = error
    return (this.aborted = Exit.die(new Redirect(error.message, /* started */ false)))
  }

  protected run<A>(begin: () => Work.Work<A>): Effect.Effect<A> {
    return this.meter.track(
      Effect.catchEager(this.host.run(begin, this.meter.task), (error) => this.leave(error))
    )
  }

  /** For short work, which runs at once unless an engine keeps the collection. */
  protected runOn<A>(collection: string, begin: () => Work.Work<A>): Effect.Effect<A> {
    return Draft.getCollection(this.draft, collection)?.base === undefined
      ? Effect.succeed(Work.finish(begin()))
      : this.run(begin)
  }

  /** Adds the collection to the draft if it is missing. Returns a defect if it cannot be used. */
  protected open(definition: Any): Effect.Effect<never> | undefined {
    this.host.onUse(definition)
    if (!this.host.references.knows(definition)) return this.abort(unlisted(definition))
    if (Draft.getCollection(this.draft, definition.collection) !== undefined) return undefined
    const creation = { _tag: "CreateCollection", ...storedDefinition(definition) } as const
    const draft = copyOf(this.draft)
    const result = Validate.check(creation) ?? Work.finish(applyOperation(draft, creation))
    if (result._tag !== "Written") return this.abort(errorOf(result))
    this.draft = draft
    this.missing.add(definition)
    return undefined
  }

  private record(
    query: Read,
    position: number,
    result: ReadResult | Refused
  ): Effect.Effect<ReadResult> {
    if (this.hasEnded) return outlived()
    if (result._tag !== "ReadResult") return this.abort(errorOf(result))
    const overloaded = this.meter.hold(result.matches)
    if (overloaded !== undefined) return this.leave(overloaded)
    const excess = this.addRead({ ...query, position, hash: result.hash }, result.matches)
    if (excess !== undefined) return this.abort(excess)
    if (this.stop?.(query) !== true) return Effect.succeed(result)
    this.stoppedAt ??= query
    // Any other fiber goes on, because the handler may wait for it in a way that misses its interruption.
    return Effect.withFiber((fiber) =>
      fiber === this.meter.fiber ? Exit.interrupt() : Effect.succeed(result)
    )
  }

  protected select(query: Read, limit = Limits.found): Effect.Effect<ReadResult> {
    const { draft } = this
    const position = this.writes.length
    const action = query.count === true ? "count" : "find"
    return Effect.flatMapEager(
      this.run(() => this.host.observe(action, draft.state, query, () => runRead(draft, query))),
      (result) => {
        if (result._tag === "TooManyMatches")
          return this.abort(Limits.errorOf(this.meter.name, limit))
        this.meter.noteLists(query)
        if (result._tag === "ReadResult")
          this.meter.noteMatches(query, limit, result.matches.length)
        return this.record(query, position, result)
      }
    )
  }

  protected find(query: Read, limit?: Limits.Limit): Effect.Effect<ReadonlyArray<Stored>> {
    return Effect.mapEager(this.select(query, limit), ({ matches }) => matches)
  }

  /** A read in the log has no `skip`, so the commit validates the skipped documents too. */
  private findPast(query: Read, skip: number): Effect.Effect<ReadonlyArray<Stored>> {
    const limit = Math.min(skip + (query.limit ?? Infinity), matchesMax + 1)
    this.meter.note(Limits.skipped, skip, query.collection)
    return Effect.map(this.find({ ...query, limit }, Limits.skipped), (found) => found.slice(skip))
  }

  protected get(collection: string, id: string): Effect.Effect<Stored | undefined> {
    // No document can have it, at any version.
    if (!isId(id)) return Effect.undefined
    const query = { collection, filter: { _id: id } }
    const { draft } = this
    const position = this.writes.length
    const result = Effect.flatMapEager(
      this.runOn(collection, () => runRead(draft, query)),
      (read) => this.record(query, position, read)
    )
    return Effect.mapEager(result, ({ matches }) => matches[0])
  }
}

const unlisted = ({ collection }: Any) =>
  new Error(
    `${collection} has references, which this node does not know; list it in the option collections`
  )

export const outlived = () =>
  Effect.die(new Error("the mutation has ended; do not use db in a fiber that outlives it"))

/** Under a new edit, a write copies the tree nodes that it changes. */
export const copyOf = (draft: OwnDraft): OwnDraft => ({
  ...draft,
  state: { ...draft.state },
  edit: Tree.makeEdit(),
  changes: [],
  returnedBytes: 0
})

export const errorOf = (refused: Refused) =>
  Result.merge(reject(refused._tag === "BatchRefused" ? refused.reason : refused))
