/** The references among the collections of a node, checked against their schemas (RF1). */
import * as Context from "effect/Context"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { columnOf } from "@distri/store/state/IndexKeys"
import * as Options from "@distri/rpc/base/Options"
import type { Any, DeclaredReference } from "../../collection/schema/Definition.ts"
import { servesReference } from "../../collection/schema/referenceIndexes.ts"
import { schemaAt } from "../../collection/schema/schemaFields.ts"
import { hasDefault } from "../../collection/upgrades/supplied.ts"

export interface Edge {
  readonly from: Any
  readonly path: string
  readonly to: Any
  readonly key: string
  readonly onDelete: "cascade" | "clear" | "refuse"
  readonly clearsBy: "null" | "unset" | "pull" | undefined
  readonly isChecked: boolean
  readonly isShared: boolean
  /** Whether reads hide or clear what it has left without its document. */
  readonly hidesOrphans: boolean
  /** The order of its index. */
  readonly sort: ReadonlyArray<readonly [string, 1]>
}

const none: ReadonlyArray<Edge> = []

export class References {
  readonly edges: ReadonlyArray<Edge>
  /** The node's collections, by name. */
  readonly listed: ReadonlyMap<string, Any>
  readonly #bounded: ReadonlySet<string>
  readonly #from: ReadonlyMap<string, ReadonlyArray<Edge>>
  readonly #to: ReadonlyMap<string, ReadonlyArray<Edge>>

  /** Throws a `TypeError` for a reference that cannot work. A cascade takes the collections in this order. */
  constructor(collections: ReadonlyArray<Any>) {
    this.edges = collections.flatMap((from) =>
      (from?.declaredReferences ?? [])
        // A program cannot correct what a library declares, and may list only some of its collections.
        .filter(({ isUnchecked, path }) => !isUnchecked || fieldAt(from, path) !== undefined)
        .filter(
          ({ isUnchecked, to }) =>
            !isUnchecked || collections.some((each) => each?.collection === to)
        )
        .map((each) => edgeOf(from, each, collections))
    )
    this.listed = new Map(collections.map((each) => [each?.collection, each]))
    this.#bounded = new Set(
      collections.flatMap((each) => (each?.declaredBound ? each.collection : []))
    )
    const by = (nameOf: (edge: Edge) => string) =>
      new Map(
        this.edges
          .map(nameOf)
          .map((name) => [name, this.edges.filter((edge) => nameOf(edge) === name)])
      )
    this.#from = by(({ from }) => from.collection)
    this.#to = by(({ to }) => to.collection)
  }

  from(collection: string): ReadonlyArray<Edge> {
    return this.#from.get(collection) ?? none
  }

  to(collection: string): ReadonlyArray<Edge> {
    return this.#to.get(collection) ?? none
  }

  /**
   * False for a definition that has references, of a collection that has none here. Those of a library do not count: a
   * node without the accounts may use their collections. The same holds for a bound.
   */
  knows({ collection, declaredBound, declaredReferences }: Any): boolean {
    if (declaredBound !== undefined && !this.#bounded.has(collection)) return false
    if (declaredReferences === undefined || this.#from.has(collection)) return true
    return declaredReferences.every(({ isUnchecked }) => isUnchecked)
  }

  /** Whether it refers by `refuse` to documents that a cascade may delete. */
  mayRefuseCascade(collection: string): boolean {
    return this.from(collection).some(
      ({ isChecked, onDelete, to }) =>
        isChecked &&
        onDelete === "refuse" &&
        this.from(to.collection).some((edge) => edge.onDelete === "cascade")
    )
  }

  /** These collections, and all in which a delete there may delete documents. */
  below(collections: Iterable<string>): ReadonlySet<string> {
    const reached = new Set(collections)
    for (const name of reached)
      for (const { from, onDelete } of this.to(name))
        if (onDelete === "cascade") reached.add(from.collection)
    return reached
  }
}

/** `CloudNode.layer` gives its own to its database. */
export const CurrentReferences = Context.Reference("@distri/core/References", {
  defaultValue: () => new References([])
})

const findIn = Options.issueFinder<Required<DeclaredReference>>(
  "a reference",
  {
    to: true,
    onDelete: Options.oneOf("cascade", "clear", "refuse"),
    path: true,
    key: true,
    isUnchecked: true,
    isShared: true
  },
  { synonyms: { collection: "to", table: "to", ref: "to", cascade: "onDelete" } }
)

const edgeOf = (from: Any, reference: DeclaredReference, collections: ReadonlyArray<Any>): Edge => {
  const { isShared, isUnchecked, key = "_id", onDelete = "refuse", path } = reference
  const refuse = (issue: string) =>
    new TypeError(`the reference ${from.collection}.${path} ${issue}`)
  const name = typeof reference.to === "string" ? reference.to : reference.to?.collection
  if (name === undefined)
    throw refuse(
      `names no collection; write ${path}: { to: Users, onDelete: "cascade" }, or to: "users" if that is defined later`
    )
  const slip = findIn(reference as never)
  if (slip !== undefined) throw refuse(`is wrong: ${slip}`)
  const to = collections.find((each) => each?.collection === name)
  if (to === undefined)
    throw refuse(
      `names "${name}", which this node lacks; list it in collections, or choose from ${collections.map((each) => each?.collection).join(", ")}`
    )
  const field = fieldAt(from, path)
  if (field === undefined) throw refuse("is no field with a text or a list of texts")
  if (onDelete === "cascade" && field.isList && !isUnchecked)
    throw refuse(`is a list, so one missing id would delete its document; use "clear" or "refuse"`)
  if (onDelete === "clear" && field.isList && field.clearsBy === undefined && !isUnchecked)
    throw refuse(`is inside the objects of a list, and cannot be cleared; use "refuse"`)
  const obstacle = onDelete === "clear" && whyNotClearable(from, path, field.clearsBy)
  if (obstacle && !isUnchecked) throw refuse(`cannot be cleared${obstacle}`)
  const [index] = from.indexes
    .filter(({ keys }) => servesReference(keys, path))
    .toSorted((a, b) => a.keys.length - b.keys.length)
  return {
    from,
    path,
    to,
    key,
    onDelete,
    clearsBy: field.clearsBy,
    isChecked: isUnchecked !== true,
    isShared: isShared === true,
    hidesOrphans: onDelete !== "refuse" && isShared !== true,
    sort: field.isList ? [] : (index?.keys.map((each) => [columnOf(each), 1] as const) ?? [])
  }
}

/** A cascade cannot fail half-way, so a cleared document must fit its schema and its indexes, whatever else it has. */
const whyNotClearable = ({ document, indexes }: Any, path: string, clearsBy: Edge["clearsBy"]) => {
  if (clearsBy === undefined) return "; make the field Schema.NullOr or Schema.optional"
  const field = schemaAt(document.ast, path)!
  if (clearsBy === "unset" && hasDefault(field.ast))
    return ", since its default would take the place of the id; make the field Schema.NullOr"
  if (clearsBy === "pull" && Schema.decodeUnknownOption(field)([])._tag === "None")
    return `, since its list must not be empty; allow that, or use "refuse"`
  const segments = path.split(".")
  const around = segments.map((_, at) =>
    at === 0 ? document.ast : schemaAt(document.ast, segments.slice(0, at).join("."))?.ast
  )
  if (around.some((ast) => ast?.checks !== undefined))
    return `, since a check of its object may then fail; move the check into your handlers, or use "refuse"`
  const index = indexes.find(({ keys, unique }) => unique && keys.length > 1 && keys.includes(path))
  return (
    index &&
    `, since two such documents would share a key in the unique index "${index.name}"; write "${path}.$sparse" there`
  )
}

/** Undefined unless `path` leads to a text or a list of texts, perhaps inside the objects of one list. */
const fieldAt = ({ document: { ast } }: Any, path: string) => {
  const stored = SchemaAST.toEncoded(ast)
  const segments = path.split(".")
  // `schemaAt` takes any name after a list for a position.
  const listEnd = segments.findIndex(
    (name, at) =>
      !/^\d+$/.test(name) && mayBeList(schemaAt(stored, segments.slice(0, at).join("."))?.ast)
  )
  const own = listEnd < 0 ? schemaAt(stored, path) : undefined
  const field = listEnd < 0 ? own : schemaAt(stored, segments.toSpliced(listEnd, 0, "0").join("."))
  if (field === undefined) return undefined
  const item = schemaAt(field.ast, "0")
  if (!mayBeText((item ?? field).ast)) return undefined
  return {
    isList: own === undefined || item !== undefined,
    clearsBy: own && (item ? ("pull" as const) : emptyFormOf(own))
  }
}

const mayBeList = (ast: SchemaAST.AST | undefined): boolean => {
  if (ast?._tag === "Suspend") return mayBeList(ast.thunk())
  return ast?._tag === "Union" ? ast.types.some(mayBeList) : ast?._tag === "Arrays"
}

const mayBeText = (ast: SchemaAST.AST): boolean =>
  ast._tag === "Union"
    ? ast.types.some(mayBeText)
    : ["String", "TemplateLiteral", "Literal"].includes(ast._tag)

const emptyFormOf = (field: Schema.Codec<unknown, unknown>): Edge["clearsBy"] => {
  if (Schema.is(field)(null)) return "null"
  return SchemaAST.isOptional(field.ast) ? "unset" : undefined
}
