/** What the node on a machine declares, and whether a stored document fits that. */
import type * as Collection from "@distri/database/collection/Collection"
import { Database } from "@distri/database/node/Database"
import type { Found } from "@distri/database/protocol/Documents"
import { codecOf } from "@distri/functions/node/Inspection"
import * as Service from "@distri/rpc/service/Service"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import type { Machine } from "../program/Machine.ts"
import { describeCause } from "./Violation.ts"

/** Of a node that has started. */
export const databaseOf = ({ cloud }: Machine) => Context.getUnsafe(cloud.context!, Database)

export const servicesOf = ({ cloud }: Machine) => [...(cloud.services?.values() ?? [])]

export const userSchemasOf = (node: Machine) =>
  servicesOf(node).flatMap((each) => Service.optionsOf(each).user?.schema ?? [])

export const collectionsOf = ({ cloud }: Machine): ReadonlyArray<Collection.Any> =>
  [cloud.options?.collections ?? []].flat()

const decoderOf = memoize((collection: Collection.Any) => codecOf(collection).decode)

/** Why a document fits neither its schema nor an upgrade, if it does not. The `issue` may quote the document. */
export const findMisfit = (collection: Collection.Any, found: Found) =>
  Effect.suspend(() => decoderOf(collection)(found)).pipe(
    Effect.as(undefined),
    Effect.catch(({ issue }) => Effect.succeed({ issue, hasThrown: false })),
    Effect.catchCause((cause) => Effect.succeed({ issue: describeCause(cause), hasThrown: true }))
  )
