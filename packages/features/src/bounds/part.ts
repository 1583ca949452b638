/** Adds to a node the background work of its bounded collections, and the services of `distri db keep`. */
import * as SchemaAST from "effect/SchemaAST"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { Any } from "@distri/database/collection/schema/Definition"
import * as Bounds from "@distri/database/node/bounds/bounds"
import * as Host from "@distri/functions/Host"
import * as LocalMutations from "@distri/functions/node/LocalMutations"
import * as LocalQueries from "@distri/functions/node/LocalQueries"
import { Halt } from "@distri/rpc/base/Halt"
import { pathsOf, wrongBound } from "@distri/database/collection/schema/keep"
import { isNumberAsText } from "@distri/database/collection/schema/textOrder"
import { lowestAt } from "@distri/database/collection/schema/schemaFields"
import { ApplyBound, ListBounds } from "./BoundServices.ts"
import { ActionRefused } from "../node/OperatorError.ts"
import * as Survey from "../node/Survey.ts"
import { apply } from "./apply.ts"
import { keepTrimmed } from "./trimmer.ts"
import type { NodePart, NodeSetup } from "../node/NodePart.ts"

export const part = ({ collections, node }: NodeSetup): NodePart => {
  const bounded = [...new Set(collections)].filter((each) => each?.declaredBound)
  if (bounded.length === 0) return {}
  bounded.forEach(checkBound)
  return { services: [ListBounds, ApplyBound], handlers: Layer.unwrap(start(bounded, node)) }
}

const declaredBy = ({ declaredBound }: Any) => Bounds.describeBound(declaredBound!)

const start = Effect.fnUntraced(function* (bounded: ReadonlyArray<Any>, node: string) {
  const host = yield* Host.make(node)
  const { guard } = yield* Halt
  const runners = { host, mutations: yield* LocalMutations.make, queries: yield* LocalQueries.make }
  for (const task of keepTrimmed(runners, bounded)) yield* Effect.forkScoped(guard(task))
  const findDissent = yield* Survey.makeFindDissent(
    node,
    "bound or none",
    (call) => call(ListBounds, undefined),
    ({ collection, declared }, definition) =>
      collection === definition.collection && declared === declaredBy(definition)
  )
  const statusOf = (definition: Any) => {
    const bound = Bounds.inForce(host.current(), definition)
    const inForce = bound ? Bounds.describeBound(bound) : null
    return { collection: definition.collection, declared: declaredBy(definition), inForce }
  }
  const applyIfAgreed = Effect.fnUntraced(function* ({
    collection,
    force,
    isDryRun
  }: (typeof ApplyBound.payloadSchema)["Type"]) {
    const definition = bounded.find((it) => it.collection === collection)
    if (definition === undefined)
      return yield* new ActionRefused({
        message: `${node} declares no bound for "${collection}"; finish the deploy first`
      })
    const dissent = force || isDryRun ? [] : yield* findDissent(definition)
    if (dissent.length > 0)
      return yield* new ActionRefused({
        message: `the bound of "${collection}" is not applied, because ${dissent.join(", ")}; finish the deploy first, or use --force`
      })
    return yield* apply(runners, definition, isDryRun)
  })
  return Layer.mergeAll(
    ListBounds.toLayer(() => Effect.map(Effect.ignore(host.latest), () => bounded.map(statusOf))),
    ApplyBound.toLayer((request) =>
      Effect.mapError(
        applyIfAgreed(request),
        (error) => new ActionRefused({ message: Object(error).message ?? String(error) })
      )
    )
  )
})

/**
 * Checks the fields of a bound against the collection's schema (KP1).
 *
 * Throws a `TypeError` for a bound that cannot work.
 */
const checkBound = ({ collection, declaredBound, document, documentsMax }: Any): void => {
  const bound = declaredBound!
  const { by, newest } = bound
  const reject = (issue: string) => wrongBound(collection, issue)
  const names = fieldNamesOf(SchemaAST.toEncoded(document.ast))
  for (const path of pathsOf(bound))
    if (names?.includes(path.split(".")[0]!) === false)
      throw reject(`the schema has no field "${path}"; it has ${names.join(", ")}`)
    else if (lowestAt(document.ast, path) === undefined)
      throw reject(
        `"${path}" must be a field that every document has, outside a list, and stored as a number, a date or a string. Give an optional field a default`
      )
  if (isNumberAsText(document.ast, by))
    throw reject(`"${by}" is stored as text, so "10" would be older than "9"; use Schema.Int`)
  if (newest >= (documentsMax ?? Infinity))
    throw reject(`documentsMax would refuse writes before it deletes; raise or remove documentsMax`)
}

const fieldNamesOf = (ast: SchemaAST.AST) =>
  ast._tag === "Objects" ? ast.propertySignatures.map(({ name }) => String(name)) : undefined
