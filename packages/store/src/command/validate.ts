/**
 * Validates an operation without reading the state: names, ids, sizes and contents.
 *
 * A node validates a command before appending it, to keep invalid ones out of the log. Every node validates
 * it again when applying it (see `checkMetadata`), so that the result depends on the log alone. Refusals are
 * stored in the replicated state, so their texts and the order of the checks must not change.
 */
import * as Schema from "effect/Schema"
import { own, parsePath } from "../filter/Path.ts"
import { parseFilter } from "../query/parse.ts"
import * as Selection from "../query/Selection.ts"
import * as IndexKeys from "../state/IndexKeys.ts"
import * as Changes from "../update/Changes.ts"
import * as Canonical from "../value/Canonical.ts"
import { isObject, sortedNames } from "../value/Compare.ts"
import * as Fingerprint from "../value/Fingerprint.ts"
import type { Document, Fields, Value } from "../value/Value.ts"
import * as Work from "../Work.ts"
import * as Command from "./Command.ts"
import * as Language from "./Language.ts"
import { batchMax, documentMaxBytes, indexesMax, large, mutationsMax, readsMax } from "./Limits.ts"
import type { OperationRefused, Refused } from "./Refusal.ts"

/** Returns the refusal for an invalid operation, or undefined for a valid one. @category predicates */
export const check = (operation: Command.Operation): Refused | undefined =>
  Work.finish(checkInSteps(operation))

/** Like `check`, with pauses (see `Work.ts`). @category predicates */
export const checkInSteps = (operation: Command.Operation): Work.Work<Refused | undefined> =>
  checkOperation(operation, "all")

/**
 * Like `check`, but only for the metadata of the operation, such as names and ids. Skips the parts that
 * applying the operation validates anyway: document contents (`Collections.toStored`), update paths and
 * values (`Changes.of`) and filters (`Filter.parse`).
 *
 * `language` selects the rules for index definitions. Default: the latest version.
 *
 * @category predicates
 */
export const checkMetadata = (
  operation: Command.Operation,
  language?: number
): Refused | undefined => Work.finish(checkOperation(operation, "metadata", language))

/**
 * What validating an operation has computed, so that applying it need not do so again. The state may then share the
 * operation's document, so that must be a `copy` which nobody changes.
 *
 * @category models
 */
export interface Parsed {
  readonly _tag: "Parsed"
  readonly operation: Command.SingleOperation
  /** The document that it adds, with its id. */
  added: { readonly document: Document; readonly measured: Canonical.Measured } | undefined
  changes: Changes.Root | undefined
}

/** Like `check`, for a caller that goes on to apply the operation. @category constructors */
export const parse = (operation: Command.SingleOperation): Parsed | Refused => {
  const parsed: Parsed = { _tag: "Parsed", operation, added: undefined, changes: undefined }
  return Work.finish(checkOperation(operation, parsed)) ?? parsed
}

/** What to validate: only names and ids (`checkMetadata`), or everything (`check`), perhaps keeping the results. */
type Extent = "metadata" | "all" | Parsed

const checkOperation = (
  operation: Command.Operation,
  extent: Extent,
  language?: number
): Work.Work<Refused | undefined> => {
  switch (operation._tag) {
    case "Batch":
      return checkBatch(operation, extent, language)
    case "OpenSession":
      return checkId("session", operation.session) ?? checkId("owner", operation.owner)
    case "ExpireSessions":
    case "ExpireKeys":
    case "ExpireDocuments":
    case "ContinueBuild":
    case "AbortBuild":
      return undefined
    case "CommitMutations":
      return checkMutations(operation.mutations, extent, language)
    case "SetLanguage":
      return operation.language >= 1
        ? undefined
        : invalid("language", "the first language version is 1")
    default:
      return checkSingle(operation, extent, language)
  }
}

/**
 * Returns a refusal if the sender's ids are invalid, or if it acknowledges (`ack`) this command or a later
 * one.
 *
 * @category predicates
 */
export const checkSender = (sender: Command.Sender): OperationRefused | undefined => {
  switch (sender._tag) {
    case "Session":
      return (
        checkId("session", sender.session) ??
        // Sessions number their commands from 1. Deduplication refuses number 0 as `Stale`.
        (sender.seq > 0 && sender.ack >= sender.seq
          ? invalid("ack", "a command acknowledges those before it")
          : undefined)
      )
    case "Key":
      return checkId("owner", sender.owner) ?? checkId("key", sender.key)
    case "System":
      return undefined
  }
}

/**
 * Hashes an operation that passed `check`. Ignores key order, and what may differ in a retry: generated ids
 * and the checks of a typed collection. The hash is stored with the result, so it must not change.
 *
 * @category getters
 */
export const fingerprint = (operation: Command.Operation): number =>
  Fingerprint.of(operationText(Language.withoutSchemaChecks(operation)))

/** The document to add, with `newId` as its `_id` if it has none. Does not validate it. @category getters */
export const documentOf = ({ document, newId }: typeof Command.AddDocument.Type): Fields =>
  own(document, "_id") === undefined && newId !== undefined ? { ...document, _id: newId } : document

const idOf = ({ document, newId }: typeof Command.AddDocument.Type) => {
  const id = own(document, "_id")
  return id === undefined ? newId : id
}

const checkMutations = (
  mutations: ReadonlyArray<Command.Mutation>,
  extent: Extent,
  language?: number
): Work.Work<Refused | undefined> => {
  if (mutations.length > mutationsMax)
    return { _tag: "LimitReached", what: "mutations in a command", max: mutationsMax }
  if (mutations.filter((each) => each.large).length > 1)
    return { _tag: "LimitReached", what: "large mutations in a command", max: 1 }
  return Work.reduce<Command.Mutation, Refused | undefined>(
    mutations,
    undefined,
    (refused, each) => refused ?? checkBatch(each.batch, extent, language, each.large)
  )
}

const checkBatch = (
  { operations, reads = [] }: typeof Command.Batch.Type,
  extent: Extent,
  language?: number,
  isLarge = false
): Work.Work<Refused | undefined> => {
  // A consumer moves its position with one more operation.
  const operationsMax = isLarge ? large.writesMax + 1 : batchMax
  if (operations.length > operationsMax)
    return { _tag: "LimitReached", what: "operations in a batch", max: operationsMax }
  if (reads.length > (isLarge ? large.readsMax : readsMax))
    return {
      _tag: "LimitReached",
      what: "reads in a transaction",
      max: isLarge ? large.readsMax : readsMax
    }
  if (isLarge && [reads.filter(Selection.isSearch), operations.filter(hasFilter)].some(isTooMany))
    return { _tag: "LimitReached", what: "searches in a mutation", max: readsMax }
  if (reads.some(({ position }) => position > operations.length))
    return invalid("reads", "a position is beyond the last operation")
  const limitedTagsSeen = new Set<string>()
  return Work.reduce(operations, undefined, (refused: Refused | undefined, operation, position) => {
    if (refused !== undefined) return refused
    const { _tag } = operation
    const isLimited = isLimitedToOnePerBatch(operation) && !(isLarge && hasFilter(operation))
    const checked =
      isLimited && limitedTagsSeen.has(_tag)
        ? invalid("", `a batch takes one ${_tag}`)
        : checkSingle(operation, extent, language)
    if (isLimited) limitedTagsSeen.add(_tag)
    return Work.andThen(
      checked,
      (reason): Refused | undefined => reason && { _tag: "BatchRefused", position, reason }
    )
  })
}

const hasFilter = (operation: Command.SingleOperation) => "filter" in operation
const isTooMany = (searches: ReadonlyArray<unknown>) => searches.length > readsMax

/**
 * These operations may scan a whole collection while all other commands wait, so a batch may hold only one of
 * each kind. A delete with limit 1 is exempt, but only if it has a field that language 1 lacks: the rules for
 * the commands of language 1 must not change.
 *
 * To delete a second document that may be absent in language 1, read the document and delete it by id.
 */
const isLimitedToOnePerBatch = (operation: Command.SingleOperation): boolean =>
  operation._tag === "CreateIndex" ||
  operation._tag === "AlterCollection" ||
  (operation._tag === "DeleteDocuments" &&
    !(operation.limit === 1 && Language.newFieldOf(operation) !== undefined))

const checkSingle = (
  operation: Command.SingleOperation,
  extent: Extent,
  language?: number
): Work.Work<OperationRefused | undefined> => {
  const malformed = checkFields(operation)
  if (malformed !== undefined) return malformed
  if (!Canonical.isName(operation.collection))
    return invalid(
      "collection",
      "a name is a letter, then up to 63 letters, digits, hyphens and underscores"
    )
  switch (operation._tag) {
    case "CreateCollection":
    case "AlterCollection":
      return checkCollection(operation, language)
    case "DeleteCollection":
      return undefined
    case "CreateIndex":
      return checkIndex(operation.index, "index", language)
    case "DeleteIndex":
      return Canonical.isName(operation.index)
        ? undefined
        : invalid("index", "the name of an index is not right")
    case "AddDocument":
      return extent === "metadata"
        ? checkDocumentId(idOf(operation))
        : checkDocument(documentOf(operation), extent)
    case "UpdateDocument":
      return (
        checkId("id", operation.id) ??
        checkCondition(operation, extent) ??
        checkUpdate(operation, extent)
      )
    case "UpdateDocuments":
      return (
        checkSelection(operation, extent) ??
        checkUpsertAndCursor(operation) ??
        checkUpdate(operation, extent)
      )
    case "DeleteDocument":
      return checkId("id", operation.id) ?? checkCondition(operation, extent)
    case "DeleteDocuments":
      return checkSelection(operation, extent)
  }
}

type TypeCheck = (value: unknown) => string | undefined

const isSort = Schema.is(Command.SortSchema)

const expect =
  (is: (value: unknown) => boolean, what: string): TypeCheck =>
  (value) =>
    is(value) ? undefined : `expected ${what}`

const typeCheckOf = (name: string): TypeCheck => {
  if (name === "sort") return expect(isSort, `a list, as in [["age", -1]]`)
  // The field alone would enable language 3.
  if (name === "background") return expect((value) => value === true, "true, or no such field")
  if (name === "unset") return expect(Array.isArray, `a list of paths, as in ["email"]`)
  return name in Command.Operators.fields
    ? expect(isObject, "an object of paths and operands")
    : anyType
}

const anyType: TypeCheck = () => undefined

const fieldsByTag = new Map(
  Command.SingleOperation.members.map(({ fields }) => [
    fields._tag.schema.literal,
    new Map(Object.keys(fields).map((name) => [name, typeCheckOf(name)]))
  ])
)

/**
 * Refuses an operation from an untyped caller if it has an unknown field, or a sort or update operator of the
 * wrong type. Call it before anything reads those fields. An operation with an unknown `_tag` passes.
 */
export const checkFields = (operation: Command.SingleOperation): OperationRefused | undefined => {
  const known = fieldsByTag.get(operation._tag)
  if (known === undefined) return undefined
  for (const name in operation) {
    // The cast of `name` only lets the compiler index the union.
    const value: unknown = operation[name as "_tag"]
    if (value === undefined) continue
    const findIssue = known.get(name)
    if (findIssue === undefined) return invalid("", unknownFieldIssue(operation._tag, name, known))
    const issue = findIssue(value)
    if (issue !== undefined) return invalid(name, issue)
  }
  return undefined
}

const unknownFieldIssue = (tag: string, name: string, known: Map<string, TypeCheck>) =>
  name.startsWith("$") && known.has(name.slice(1))
    ? `write this operator without the $: ${name.slice(1)}`
    : `${tag} has no "${name}", only ${[...known.keys()].join(", ")}`

const checkCondition = (operation: { readonly if?: Fields }, extent: Extent) => {
  if (extent === "metadata" || operation.if === undefined) return undefined
  const parsed = parseFilter(operation.if)
  return parsed._tag === "FilterError" ? parsed : undefined
}

const checkSelection = (input: Selection.Input, extent: Extent) => {
  if (extent === "metadata") return undefined
  const parsed = Selection.parse(input)
  return parsed._tag === "Selection" ? undefined : parsed
}

const topFieldOf = (path: string) => path.split(".", 1)[0]

const checkUpsertAndCursor = (op: typeof Command.UpdateDocuments.Type) => {
  if (op.upsert === true && (op.cursor !== undefined || op.limit === 0))
    return invalid(
      "upsert",
      "with a cursor or a limit of 0, it would add a document although others match"
    )
  if (op.cursor === undefined) return undefined
  const changed = new Set(Changes.pathsOf(op).map(topFieldOf))
  const isChanged = (path: string) =>
    path !== "_id" && (op.replace !== undefined || changed.has(topFieldOf(path)))
  return op.sort?.some(([path]) => isChanged(path)) === true
    ? invalid(
        "cursor",
        "the update changes a field of its sort, so it could meet a document twice; sort by _id"
      )
    : undefined
}

const checkCollection = (
  { collection, expires, indexes = [] }: Omit<typeof Command.CreateCollection.Type, "_tag">,
  language?: number
): OperationRefused | undefined => {
  if (indexes.length > indexesMax)
    return { _tag: "LimitReached", what: "indexes of a collection", max: indexesMax }
  const path = expires === undefined ? undefined : parsePath(expires)
  if (path?._tag === "Issue") return invalid("expires", path.issue)
  const names = new Set<string>()
  for (let at = 0; at < indexes.length; at += 1) {
    const index = indexes[at]!
    const errorPath = `indexes[${at}]`
    const refused = checkIndex(index, errorPath, language)
    if (refused !== undefined) return refused
    if (names.has(index.name)) return { _tag: "IndexExists", collection, index: index.name }
    names.add(index.name)
    const duplicate = IndexKeys.checkDuplicatePaths(indexes.slice(0, at), index, errorPath)
    if (duplicate !== undefined) return duplicate
  }
  return undefined
}

/** A batch may define 1,600 indexes in few bytes. */
const definitionCost = 16 * Work.entryCost

const checkIndex = (
  { keys, name, unique = false }: typeof Command.IndexSchema.Type,
  errorPath: string,
  language?: number
): OperationRefused | undefined => {
  Work.spend(definitionCost)
  const refused = IndexKeys.checkDefinition({ name, keys, unique }, language)
  return refused?._tag === "InvalidCommand"
    ? invalid(`${errorPath}.${refused.path}`, refused.issue)
    : refused
}

const checkUpdate = (
  op: Command.Update,
  extent: Extent
): Work.Work<OperationRefused | undefined> => {
  const { replace } = op
  const hasFieldChanges = Command.operatorNames.some((name) => op[name] !== undefined)
  if (replace === undefined) {
    if (!hasFieldChanges)
      return invalid("", "an update has `replace`, or some of `set`, `unset` and `inc`")
    if (extent === "metadata") return undefined
    return Work.andThen(Changes.of(op), (changes) => {
      if (changes._tag !== "Branch") return changes
      if (extent !== "all") extent.changes = changes
      return undefined
    })
  }
  if (hasFieldChanges) return invalid("replace", "with it there is no `set`, `unset` or `inc`")
  const replacementId = own(replace, "_id")
  // An update by filter has no id yet. If its replacement has none either, a placeholder is validated.
  const id = op._tag === "UpdateDocument" ? op.id : (replacementId ?? "_")
  if (replacementId !== undefined && replacementId !== id) return changedId
  return extent === "metadata" ? checkDocumentId(id) : checkDocument({ ...replace, _id: id }, "all")
}

/** The refusal of a replacement with another `_id`. @category constructors */
export const changedId: OperationRefused = {
  _tag: "InvalidCommand",
  path: "replace._id",
  issue: "the _id of a document never changes"
}

const checkDocumentId = (id: unknown): OperationRefused | undefined =>
  Canonical.isId(id) ? undefined : { _tag: "InvalidDocument", path: "_id", issue: idIssue }

const checkDocument = (document: Fields, extent: "all" | Parsed): OperationRefused | undefined => {
  const refused = checkDocumentId(own(document, "_id"))
  if (refused !== undefined) return refused
  // Fast path for a small, valid document. The bound is `Infinity` if the document may be invalid.
  const bytesUpperBound = extent === "all" ? Canonical.bytesAtMost(document) : Infinity
  if (bytesUpperBound <= documentMaxBytes) return void Work.spend(bytesUpperBound)
  const measured = Canonical.measure(document)
  if (measured._tag === "Issue") {
    const { issue, path } = measured
    return { _tag: "InvalidDocument", path, issue }
  }
  if (extent !== "all") extent.added = { document: document as Document, measured }
  const { bytes } = measured
  return bytes > documentMaxBytes
    ? { _tag: "DocumentTooLarge", bytes, maxBytes: documentMaxBytes }
    : undefined
}

const checkId = (path: string, id: string) =>
  Canonical.isId(id) ? undefined : invalid(path, idIssue)

const idIssue = "an id is a text of 1 to 128 bytes"

const invalid = (path: string, issue: string): OperationRefused => ({
  _tag: "InvalidCommand",
  path,
  issue
})

/**
 * Serializes an operation with sorted keys and without generated ids. Each of its fields is serialized
 * separately, because the rules for names and depth apply to each value, not to the whole operation.
 */
const operationText = (operation: Command.Operation): string => {
  const fields = operation as unknown as { readonly [name: string]: Value | undefined }
  let text = ""
  for (const name of sortedNames(operation)) {
    const value = fields[name]
    if (name === "newId" || value === undefined) continue
    if (operation._tag === "Batch" && name === "operations") {
      text += `${name}:[${operation.operations.map(operationText).join(",")}] `
      continue
    }
    // `ofFilter` allows dots and `$` in field names, which filters and updates contain.
    const canonical = Canonical.ofFilter(value)
    text += `${name}:${canonical._tag === "Canonical" ? canonical.text : ""} `
  }
  return text
}
