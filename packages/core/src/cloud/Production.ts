/**
 * Decides where a node's data lives, and refuses a start that would lose it: in memory by accident (DP1), or empty
 * beside the cloud's own backups (DP2).
 */
import * as Context from "effect/Context"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { StandIn, Storage } from "@distri/database/protocol/storage/Storage"
import { adviceError, dieWithAdvice } from "@distri/features/node/dieWithAdvice"
import { anyContent } from "@distri/features/backup/claim"
import type { NodeSetup } from "@distri/features/node/NodePart"
import { storageOf, usesStorage } from "@distri/features/backup/part"
import type { CloudNodeOptions } from "./options/CloudNodeOptions.ts"
import { DataIsUnplaced, Deployment, placeUnderDev, type UnderDev } from "./options/Deployment.ts"

const inMemory = ":memory:"

/** The options with the data folder and engine that the node uses. A JavaScript caller may have passed anything. */
export const withDataPlace = (given: CloudNodeOptions & UnderDev): CloudNodeOptions => {
  const options = given?.[placeUnderDev]?.(given) ?? given
  return options?.data === inMemory && !options.engine ? { ...options, data: undefined } : options
}

/**
 * Throws if the node stores data, and was not told where. `dataPlace` is the context for `requireData`, and
 * `beforeEmptyStart` the check before a node that uses its storage creates an empty cloud.
 */
export const check = (
  given: CloudNodeOptions,
  options: CloudNodeOptions,
  {
    collections,
    context,
    libraryCollections,
    services
  }: Omit<NodeSetup, "node" | "references" | "triggers">
) => {
  // Undefined in a `TestCloud`, in the simulator, and on a platform without a disk.
  const deployment = Context.get(context, StandIn) ? undefined : Context.get(context, Deployment)
  const hasStorage = usesStorage(services.values(), options)
  const isPlaced = Boolean(given.data ?? options.data ?? options.engine) || options.voter === false
  const isUnplaced = !isPlaced && deployment?.allowsMemory === false
  if (isUnplaced && (hasStorage || collections.length + libraryCollections.length > 0))
    throw unplaced("collections, files or backups")
  return {
    dataPlace: Context.make(DataIsUnplaced, isUnplaced),
    beforeEmptyStart: hasStorage && deployment ? checkStorage(options) : undefined
  }
}

/** For a layer on top of a node. Throws if that node was not told where its data lives. */
export const requireData = (what: string): void => {
  if (Fiber.getCurrent()!.getRef(DataIsUnplaced)) throw unplaced(what)
}

const unplaced = (what: string) =>
  adviceError(
    `this node has ${what}, but no place for its data, which a restart would lose. Set DISTRI_DATA to a folder on a persistent disk, or DISTRI_ENGINE to a PostgreSQL URL; a program that uses neither serve nor DistriNode.settings gives its node the option data: "FOLDER". If the data is disposable, set DISTRI_DATA=${inMemory} or data: "${inMemory}"`
  )

const checkStorage = (options: CloudNodeOptions): Effect.Effect<void> => {
  const { empty, fix } = adviceFor(options)
  return Effect.matchEffect(
    Effect.provide(Storage.use(anyContent), Layer.fresh(storageOf(options))),
    {
      onSuccess: (found) =>
        Option.isSome(found)
          ? dieWithAdvice(
              `${empty}, but the storage has backups or files, so this node does not start an empty cloud. ${fix}, with STORAGE as in DISTRI_STORAGE. To start empty, use another storage folder or prefix`
            )
          : Effect.void,
      onFailure: ({ issue }) =>
        dieWithAdvice(
          `${empty}, and this node starts an empty cloud only if the storage has no backups. The storage cannot be read: ${issue}`
        )
    }
  )
}

const adviceFor = ({ data, engine }: CloudNodeOptions) => {
  if (engine !== undefined)
    return {
      empty: "the engine has no database",
      fix: `Check the server, and the name of the database, schema or stream. If the data is lost, restore it with "distri engine copy --from STORAGE --to URL"`
    }
  if (data === undefined)
    return {
      empty: "the database is in memory, and has no data",
      fix: `To restore the data, run "distri restore STORAGE --data FOLDER" and set DISTRI_DATA=FOLDER`
    }
  return {
    empty: `the data folder ${data} has no database`,
    fix: `If the disk is not mounted, mount it. If the data is lost, stop this node and run "distri restore STORAGE --data ${data}"`
  }
}
