/** Adds to a node the background work of its bounded collections, and the services of `distri db keep`. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Base from "@distri/store/state/Base"
import * as Tree from "@distri/store/tree/Tree"
import type { Any } from "../../../database/collection/Collection.ts"
import { isIndexed } from "../../../database/collection/internal/keep.ts"
import * as Bounds from "../../../database/node/internal/bounds.ts"
import { noRoom } from "../../../database/node/internal/buildSteps.ts"
import { createDeclared } from "../../../database/node/internal/createDeclared.ts"
import * as Host from "../../../functions/Host.ts"
import * as LocalMutations from "../../../functions/node/LocalMutations.ts"
import * as LocalQueries from "../../../functions/node/LocalQueries.ts"
import { sourceOf } from "../../../functions/stored/scan.ts"
import { Halt } from "../../../Halt.ts"
import { audit } from "../../audit.ts"
import { ApplyBound, ListBounds } from "../../BoundServices.ts"
import type { NodePart } from "../../NodePart.ts"
import { ActionRefused } from "../../workflows/WorkflowServices.ts"
import * as Agreement from "../data/agreement.ts"
import { checkBound } from "./fields.ts"
import { countExcess, findObstacle } from "./groups.ts"
import { findOlderNode, liftBesideOlderNodes } from "./olderNodes.ts"
import { keepTrimmed } from "./trimmer.ts"

export const partsFor = (
  collections: ReadonlyArray<Any> | undefined,
  node: string
): Array<NodePart> => {
  const bounded = [...new Set([collections ?? []].flat())].filter((each) => each?.declaredBound)
  if (bounded.length === 0) return []
  bounded.forEach(checkBound)
  const handlers = Layer.unwrap(start(bounded, node)) as never
  return [{ services: [ListBounds, ApplyBound], collections: [], isPrivate: false, handlers }]
}

const declaredBy = ({ declaredBound }: Any) => Bounds.describeBound(declaredBound!)

const start = Effect.fnUntraced(function* (bounded: ReadonlyArray<Any>, node: string) {
  const host = yield* Host.make(node)
  const { guard } = yield* Halt
  const runners = { host, mutations: yield* LocalMutations.make, queries: yield* LocalQueries.make }
  for (const definition of bounded)
    yield* Effect.forkScoped(guard(keepTrimmed(runners, definition)))
  yield* Effect.forkScoped(liftBesideOlderNodes(host, bounded))
  const findDissent = yield* Agreement.make(node, {
    noun: "bound",
    agrees: (call, definition) =>
      Effect.map(call(ListBounds, undefined), (all) =>
        all.some(
          (it) => it.collection === definition.collection && it.declared === declaredBy(definition)
        )
      )
  })
  const statusOf = (definition: Any) => {
    const bound = Bounds.inForce(host.current(), definition)
    const inForce = bound ? Bounds.describeBound(bound) : null
    return { collection: definition.collection, declared: declaredBy(definition), inForce }
  }
  return Layer.mergeAll(
    ListBounds.toLayer(() => Effect.map(Effect.ignore(host.latest), () => bounded.map(statusOf))),
    ApplyBound.toLayer((request) =>
      Effect.mapError(
        apply(
          host,
          findDissent,
          bounded.find((it) => it.collection === request.collection),
          request
        ),
        (error) => new ActionRefused({ message: typeof error === "string" ? error : error.message })
      )
    )
  )
})

/** A node builds it at its start, unless the database has no room for it. */
const buildIndex = Effect.fnUntraced(function* (host: Host.Host, definition: Any) {
  const { collection, declaredBound: bound } = definition
  const stored = Tree.get((yield* host.latest).collections, collection)
  if (stored === undefined || isIndexed(bound!, stored.indexes)) return
  yield* Effect.mapError(createDeclared(host.documents, definition), (error) =>
    error._tag === "DatabaseFull" || error.message.includes(noRoom)
      ? `the bound of "${collection}" needs an index, for which the database has no room. Delete some old documents first, and then repeat this command: distri db delete ${collection} --filter '{"${bound!.by}":{"$lt":VALUE}}'`
      : `the bound of "${collection}" needs an index, which cannot be built: ${error.message}`
  )
})

const apply = Effect.fnUntraced(function* (
  host: Host.Host,
  findDissent: Agreement.FindDissent,
  definition: Any | undefined,
  { collection, force, isDryRun }: (typeof ApplyBound.payloadSchema)["Type"]
) {
  if (definition === undefined)
    return yield* Effect.fail(
      `${host.node} declares no bound for "${collection}"; finish the deploy first`
    )
  const older = yield* findOlderNode
  if (older !== undefined)
    return yield* Effect.fail(`${older} runs a release without bounds; finish the upgrade first`)
  const dissent = force ? [] : yield* findDissent(definition)
  if (dissent.length > 0)
    return yield* Effect.fail(
      `the bound of "${collection}" is not applied, because ${dissent.join(", ")}; finish the deploy first, or use --force`
    )
  yield* buildIndex(host, definition)
  const source = sourceOf(host, yield* host.latest)
  const obstacle = yield* findObstacle(source, definition)
  if (obstacle !== undefined)
    return yield* Effect.fail(`the bound of "${collection}" is not applied, because ${obstacle}`)
  const stored = Tree.get(source.state.collections, collection)
  const result = { declared: declaredBy(definition), documents: stored ? Base.size(stored) : 0 }
  if (isDryRun) return { ...result, excess: stored ? yield* countExcess(source, definition) : 0 }
  // These writes work in a full database, which the bound is to relieve.
  if (Tree.get(source.state.collections, Bounds.Bounds.collection) === undefined)
    yield* host.write(Bounds.createBounds)
  yield* host.write(Bounds.storeBound(definition))
  yield* audit(`applies the bound of "${collection}": ${result.declared}`)
  return result
})
