/** The stage that enforces references: it checks a write, and cascades its deletes (RF2 to RF4). No rule limits a cascade. */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import { pageMax } from "@distri/store/command/Limits"
import type { DbOperation } from "../DbWrite.ts"
import * as Cascade from "../references/cascade.ts"
import * as Checks from "../references/checks.ts"
import { orphansAt } from "../references/orphans.ts"
import { Cascades, keptIn } from "../references/storage.ts"
import { perAttempt } from "./perAttempt.ts"
import type {
  AppliedWrite,
  SendWrite,
  Stage,
  Writer,
  WriteRequest,
  Writing,
  WritingRun
} from "./Stage.ts"

export const references: Stage = {
  appliesTo: ({ references: all }, { collection }) =>
    all.from(collection).length + all.to(collection).length > 0,

  write: (request, run, next) => {
    const { host, writer } = run
    if (keptIn(writer.source().state)) return writePastOrphans(request, run, next)
    // A commit can notice that a cascade has begun only if the collection of its marker existed (RF11).
    const needsMarker = host.references.mayRefuseCascade(request.definition.collection)
    return (needsMarker ? writer.open(Cascades) : undefined) ?? next(request, run)
  },

  check: (applied, { writer }) => check(applied, writer),

  follow: (applied, { writer }) => {
    const { changes, definition } = applied
    if (changes.every(({ after }) => after !== undefined)) return undefined
    const deleted = [...Checks.deletedIn(changes), ...Checks.evictedIn(changes)]
    if (deleted.length === 0) return undefined
    return Effect.flatMap(
      Cascade.cascade(cascadeStepsOf(writer), definition.collection, deleted),
      (hasRemainder) => (hasRemainder ? dependOnWalk(writer, walks.get(applied)) : Effect.void)
    )
  }
}

const check = (applied: AppliedWrite, writer: Writer) => {
  if (Checks.keepsReferences(applied)) return undefined
  const steps: Checks.Steps = {
    get: writer.get,
    source: writer.source,
    followCascades: writer.followCascades,
    dependOnIds: dependOnIdsFor(writer),
    visibleIn: applied.visibleIn ?? (() => Effect.undefined)
  }
  const isReferredTo = applied.after.host.references.to(applied.definition.collection).length > 0
  return isReferredTo ? checkBothWays(applied, steps, writer) : Checks.checkTargets(applied, steps)
}

const checkBothWays = Effect.fnUntraced(function* (
  applied: AppliedWrite,
  steps: Checks.Steps,
  writer: Writer
) {
  yield* Checks.checkReuse(applied, steps)
  yield* dependOnUpserted(applied, writer)
  yield* Checks.checkTargets(applied, steps)
  const walked = yield* Checks.checkRefusals(applied, steps)
  if (walked.length > 0) walks.set(applied, walked)
})

/** Each costs one of the searches of a mutation. The later ones notice only a cascade that has begun. */
const upsertBudgetOf = perAttempt<{ left: number }>(() => ({ left: 100 }))

/** The document of an upsert may be gone by the commit, which would then reuse its id unchecked (RF9). */
const dependOnUpserted = (
  { after, changes, definition, operation }: AppliedWrite,
  writer: Writer
) => {
  if (operation._tag !== "UpdateDocument" || operation.upsert !== true) return Effect.void
  if (changes.some(({ kind }) => kind === "added")) return Effect.void
  const edges = after.host.references.to(definition.collection)
  if (edges.every(({ onDelete }) => onDelete === "refuse")) return Effect.void
  return upsertBudgetOf(writer).left-- > 0
    ? dependOnIdsFor(writer)(definition, [operation.id])
    : writer.followCascades()
}

const walks = new WeakMap<AppliedWrite, ReadonlyArray<Checks.Walked>>()

/** What the walks of one mutation may take of its commit. */
const walkBudgetOf = perAttempt<{ searches: number; bytes: number }>(() => ({
  searches: 200,
  bytes: 300_000
}))

/** Makes a `refuse` that is added meanwhile a conflict, also where the mutation has not cascaded itself (RF11). */
const dependOnWalk = (writer: Writer, walked: ReadonlyArray<Checks.Walked> = []) => {
  const budget = walkBudgetOf(writer)
  if (walked.length > budget.searches) return Effect.void
  const bytes = new TextEncoder().encode(JSON.stringify(walked.map(({ read }) => read))).length
  if (bytes > budget.bytes) return Effect.void
  budget.searches -= walked.length
  budget.bytes -= bytes
  return Effect.forEach(walked, ({ definition, read }) => writer.select(definition, read), {
    discard: true
  })
}

/** Each costs another try of the whole write. */
const holdersMax = 4

/** If a document holds an id or a unique key only until a cascade reaches it, takes that step of the cascade first. */
const writePastOrphans = (
  request: WriteRequest,
  run: WritingRun,
  next: SendWrite,
  holders = 0
): Writing =>
  Effect.catchTag(next(request, run), "DuplicateKey", (error) =>
    Effect.gen(function* () {
      const { definition } = request
      const place = { collection: definition.collection, id: error.id }
      const orphans = yield* orphansAt(run.writer.source())
      if (!orphans?.concern(definition)) return yield* error
      const stored = yield* run.writer.get(place.collection, place.id)
      const shown = stored && (yield* orphans.correct(definition, stored))
      if (shown === stored) return yield* error
      if (holders === holdersMax) {
        const value = `documents of "${place.collection}" that a cascade has yet to delete or clear still hold keys of this write in the index "${error.index}"; try again later`
        return yield* Object.defineProperty(error, "message", { value })
      }
      const operation: DbOperation = shown
        ? { _tag: "UpdateDocument", ...place, replace: shown.document }
        : { _tag: "DeleteDocument", ...place }
      yield* next({ definition, operation, isCorrection: true }, run)
      return yield* writePastOrphans(request, run, next, holders + 1)
    })
  )

/** Records a count, so that a change of such a document is no conflict. */
const dependOnIdsFor = perAttempt(({ hasRead, select }: Writer): Checks.Steps["dependOnIds"] => {
  const required = new Set<string>()
  return (definition, ids) => {
    const { collection } = definition
    const fresh = ids.filter(
      (id) => !hasRead(collection, id) && !required.has(`${collection}/${id}`)
    )
    if (fresh.length === 0) return Effect.void
    for (const id of fresh) required.add(`${collection}/${id}`)
    return Effect.forEach(Arr.chunksOf(fresh, pageMax), ($in) =>
      select(definition, { collection, filter: { _id: { $in } }, count: true })
    )
  }
})

/** The cascades of one mutation share a budget. */
const cascadeStepsOf = perAttempt(
  ({ abort, apply, newId, open, select, source }: Writer): Cascade.Steps => ({
    used: { documents: 0, searches: 0 },
    dependOn: select,
    newId,
    source,
    write: (definition, operations) => {
      const operation = { _tag: "Batch", operations } as DbOperation
      // The delete has been published, so the handler must not go on without its cascade.
      return open(definition) ?? apply({ definition, operation }).pipe(Effect.catch(abort))
    }
  })
)
