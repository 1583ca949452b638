/** Serves `bulkEditServices`. A batch commits under the key of its request, so any node may get its retry. */
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Layer from "effect/Layer"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import { FieldsSchema } from "@distri/store/command/Command"
import { InvalidCommand, InvalidDocument } from "@distri/store/command/Refusal"
import * as Selection from "@distri/store/query/Selection"
import * as Packed from "@distri/store/value/Packed"
import type { Fields } from "@distri/store/value/Value"
import * as Work from "@distri/store/Work"
import type * as Collection from "@distri/database/collection/Collection"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import { isSystemCollection } from "@distri/database/node/replica/systemCollections"
import type { Trigger } from "@distri/database/node/triggers/triggers"
import { DbRead } from "@distri/functions/DbRead"
import { UnknownFile } from "@distri/functions/files/attach"
import { LimitExceeded } from "@distri/functions/limits"
import type * as LocalMutations from "@distri/functions/node/LocalMutations"
import type * as LocalQueries from "@distri/functions/node/LocalQueries"
import * as RequiredMembers from "@distri/functions/transaction/requiredMembers"
import { asSystem } from "@distri/functions/System"
import { CurrentRequest, redirect } from "@distri/rpc/request/RequestContext"
import {
  BulkEdit,
  EditDocuments,
  EditRefused,
  FindMatches,
  type Load
} from "../services/BulkEditServices.ts"
import { type Mode, Replay } from "../services/RestoreServices.ts"
import type { DryRuns } from "./dryRuns.ts"
import { addTogether, preloadFor, type Trace, writeEach } from "./loads.ts"
import { asOperator, editMatches } from "./operatorWrites.ts"
import * as Restores from "./restores.ts"
import { describe } from "./storedTypes.ts"
import { unpackAs } from "./unpack.ts"
import { upgraded } from "./wholeDocuments.ts"

type Edit = BulkEdit | Replay

interface Node {
  readonly host: FunctionHost
  readonly byName: ReadonlyMap<string, Collection.Any>
  readonly dryRuns: DryRuns
  readonly mutations: Effect.Effect<LocalMutations.Run>
  readonly queries: Effect.Effect<LocalQueries.Run>
}

export const layer = (node: Node) => {
  const handle: Restores.Edit = ({ edit, ...how }) =>
    Effect.flatMap(unpack(how.mode === "replay" ? Replay : BulkEdit, edit), (decoded) =>
      editDocuments(node, decoded, how)
    )
  return Layer.mergeAll(
    FindMatches.toLayer((request) => findMatches(node, request)),
    EditDocuments.toLayer((request) =>
      handle({ ...request, mode: request.isDryRun ? "dry" : "real" })
    ),
    Restores.layer(handle)
  )
}

const invalid = (issue: string) =>
  new EditRefused({ reason: new InvalidCommand({ path: "", issue }) })

const unpack = <S extends Schema.Codec<unknown, unknown>>(schema: S, bytes: Uint8Array) =>
  Effect.mapError(unpackAs(schema, bytes), invalid)

const definitionOf = ({ byName }: Node, collection: string) =>
  byName.has(collection) && !isSystemCollection(collection)
    ? Effect.succeed(byName.get(collection)!)
    : redirect(`it has no schema of "${collection}"`)

const isReason = Schema.is(EditRefused.fields.reason)

/** To `db`, its limits and most refusals of the database are defects. */
const refuse = (defect: unknown, place: { readonly position?: number } = {}) => {
  if (isReason(defect)) return Effect.fail(new EditRefused({ ...place, reason: defect }))
  if (!(defect instanceof Error)) return Effect.die(defect)
  const { message: issue } = defect
  if (defect instanceof UnknownFile) {
    const reason = new InvalidDocument({ path: "fileId", issue })
    return Effect.fail(new EditRefused({ ...place, reason }))
  }
  const isInvalid = defect instanceof LimitExceeded || "path" in defect
  return isInvalid ? Effect.fail(invalid(issue)) : Effect.die(defect)
}

const findMatches = Effect.fnUntraced(function* (
  node: Node,
  { fields, filter, ...page }: (typeof FindMatches.payloadSchema)["Type"]
) {
  const { collection, limit } = page
  const definition = yield* definitionOf(node, collection)
  // A filter with `$near` has another default order.
  const read = { ...page, filter: yield* unpack(FieldsSchema, filter), sort: [["_id", 1]] as const }
  const finding = asSystem(DbRead.use(({ find }) => find(definition, read)))
  const found = yield* Effect.catchDefect((yield* node.queries)(FindMatches._tag, finding), refuse)
  const shown = yield* Effect.forEach(found, ({ document }): Effect.Effect<Fields> =>
    fields.length === 0 ? Effect.succeed(document) : upgraded(definition, document)
  )
  const documents = Packed.encode(shown.map((each) => Struct.pick(each, ["_id", ...fields])))
  if (found.length < limit) return { documents }
  const byId = Selection.parseRead({ filter: {} }) as Selection.Selection
  return { documents, next: Work.finish(Selection.cursorAfter(byId, found.at(-1)!)) }
})

const Counts = Schema.Struct({ matched: Schema.Natural, modified: Schema.Natural })
const Outcome = Schema.fromJsonString(Schema.toCodecJson(Schema.Union([EditRefused, Counts])))

const editDocuments = (node: Node, edit: Edit, how: Restores.How) =>
  Effect.tapError(run(node, edit, how.mode, how), ({ position, reason }) =>
    // What ends `addTogether` as a defect has no position.
    edit._tag === "Load" && position === undefined && reason._tag !== "InvalidCommand"
      ? run(node, edit, "locate", how)
      : Effect.void
  )

/** Direct writes do not wait for a mutation's turn. The sender halves a refused batch, which isolates their document. */
const runsMaxOf = ({ operations }: Load) => (operations.length > 1 ? 10 : 200)

const starved = (edit: Edit) => {
  const first = edit._tag === "Load" ? edit.operations[0] : undefined
  return invalid(
    `other writes keep changing ${first && "id" in first ? `"${first.id}"` : "a document"} of "${edit.collection}", or a document that it refers to; pause the program that makes them`
  )
}

/** Whether this edit, or another of its command, may fire triggers. */
const mayFire = ({ triggers }: FunctionHost, edit: Edit) =>
  edit._tag === "Load"
    ? [edit.collection, ...edit.awaited].some((name) => triggers.of(name))
    : triggers.isReachedFrom(edit.collection)

const prepareLoad = Effect.fnUntraced(function* (
  { host }: Node,
  definition: Collection.Any,
  load: Load
) {
  const { collection, earlier } = load
  if (earlier && !Equal.equals(earlier, describe(definition).earlier))
    return yield* invalid(
      `a node has other upgrades of "${collection}" than when the command began; finish the deploy`
    )
  if (host.isExternal) yield* preloadFor(host, collection, load)
})

const run = Effect.fnUntraced(function* (
  node: Node,
  edit: Edit,
  mode: Mode | "locate",
  { follows, repeating, skipped = [] }: Restores.How
) {
  const isDryRun = mode !== "real"
  const definition = yield* definitionOf(node, edit.collection)
  if (edit._tag === "Load") yield* prepareLoad(node, definition, edit)
  const trace: Trace = { place: {}, absent: [], clashes: [] }
  let [runs, isStarved] = [0, false]
  const writing = Effect.gen(function* () {
    trace.place = {}
    trace.clashes = []
    if (isStarved) return yield* starved(edit)
    if (edit._tag === "Replay") return yield* Restores.replay(definition, edit)
    if (edit._tag !== "Load")
      return yield* Effect.tap(editMatches(definition, edit), Restores.checkAtomic(edit))
    if (++runs > runsMaxOf(edit)) return yield* starved(edit)
    return mode !== "locate" && (yield* addTogether(node.host, definition, edit, trace))
      ? { matched: 0, modified: edit.operations.length }
      : yield* writeEach(node.host, definition, edit, isDryRun, trace)
  })
  const whole = repeating?.(definition, writing) ?? writing
  const isOfRestore = edit._tag === "Load" ? edit.origin === "backup" : "isOfRestore" in edit
  const checked = isOfRestore
    ? RequiredMembers.unchecked(whole)
    : RequiredMembers.checkedAfter(whole)
  const batch = isDryRun && mayFire(node.host, edit) ? node.dryRuns(follows) : undefined
  const block = asSystem(batch?.run(checked) ?? checked).pipe(
    Effect.mapError((reason) =>
      reason instanceof EditRefused ? reason : new EditRefused({ ...trace.place, reason })
    ),
    // A mutation that fails writes nothing.
    Effect.flatMap((counts) => (isDryRun ? Effect.fail(counts) : Effect.succeed(counts)))
  )
  const idempotencyKey = isDryRun ? undefined : (yield* CurrentRequest).idempotencyKey
  const options = { idempotencyKey, storedAs: Outcome }
  const [mutations, triggered] = [yield* node.mutations, new Set<string>()]
  let skipsAll = false
  const skips = (trigger: Trigger) => skipsAll || skipped.includes(Restores.nameOf(trigger))
  const commit = Effect.suspend(() =>
    asOperator(mutations(EditDocuments._tag, block, options), { skips, triggered })
  )
  const committing = Effect.catchDefect(commit, (defect) => {
    // A trigger may have missed a document that the real run stores first.
    const lacksWrites = batch && (batch.isIncomplete || trace.absent.length > 0)
    if (!lacksWrites || !(defect instanceof InvalidCommand)) return Effect.die(defect)
    batch.isIncomplete = skipsAll = true
    return commit
  })
  const outcome = yield* committing.pipe(
    // The refusal is stored under the same key, so that no earlier attempt can commit after it.
    Effect.catch((error) => {
      isStarved = error.isStarved === true
      return isStarved ? committing : Effect.fail(error)
    }),
    Effect.catchDefect((defect) => refuse(defect, trace.place)),
    Effect.catchTag("NotCommitted", ({ message }) => redirect(message, { started: !isDryRun })),
    Effect.map(Result.merge)
  )
  if (outcome instanceof EditRefused) return yield* outcome
  const seen = isDryRun && triggered.size > 0 ? { triggered: [...triggered] } : {}
  const kept = batch && mode === "dry" && { draft: yield* batch.keep }
  const absent = isDryRun ? trace.absent : []
  const lacking = batch?.isIncomplete && ({ lacks: skipsAll ? "triggers" : "writes" } as const)
  return { ...outcome, absent, clashes: trace.clashes, ...seen, ...kept, ...lacking }
})
