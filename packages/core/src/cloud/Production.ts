/**
 * Keeps a node in production from accepting writes that it would lose (DP1, DP2).
 *
 * Released programs may run in memory, or start empty beside their storage, so they only get warnings. Continuous
 * backup promises to lose seconds at most, so a program that asks for it is refused instead.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import { Storage } from "../storage/Storage.ts"
import type { CloudNodeOptions } from "./CloudNode.ts"
import { dieWithAdvice } from "./internal/dieWithAdvice.ts"
import { anyContent } from "./internal/storage/claim.ts"
import { isSchedule } from "./internal/storage/options.ts"

/** Marks the settings of a node in production. A symbol, so that it survives a spread of the settings. */
export const expectsData = Symbol.for("@distri/core/expectsData")

/** Keeps the engine of `DISTRI_ENGINE` in the settings, so that a node notices an option that replaces it (PG107). */
export const engineOfVariable = Symbol.for("@distri/core/engineOfVariable")

type Options = CloudNodeOptions & { readonly [expectsData]?: boolean }

const isContinuous = ({ backup }: Options) => isSchedule(backup) && Boolean(backup.continuous)

const noData =
  "this node has no data folder, so the database is lost when most nodes stop; set DISTRI_DATA to a folder on a persistent disk, or to :memory: if the data is disposable"

/** Refuses or warns if the database would be only in memory. Undefined if there is nothing to say. */
export const checkDataFolder = (options: Options): Effect.Effect<void> | undefined => {
  const { data, voter } = options
  if (!options[expectsData] || data || voter === false) return undefined
  return isContinuous(options) ? dieWithAdvice(noData) : Effect.logWarning(noData)
}

/** The check before this node bootstraps an empty cloud, if it needs one. */
export const checkStorage = (options: Options): Effect.Effect<void> | undefined => {
  const { data, storage } = options
  if (!options[expectsData] || !isContinuous(options)) return undefined
  // The start fails for the missing storage. An empty cloud in the folder would evade the next check.
  if (storage === undefined) return Effect.never
  const lostData = `the data folder ${data} has no database, but the storage has backups or files, so this node does not start an empty cloud. If the disk is not mounted, mount it. If the data is lost, stop this node and run "distri restore STORAGE --data ${data}", with STORAGE as in DISTRI_STORAGE. To start empty, use another storage folder or prefix`
  return Effect.matchEffect(
    Effect.provide(Storage.use(anyContent), Layer.fresh(Layer.orDie(storage))),
    {
      onSuccess: (found) => (Option.isSome(found) ? dieWithAdvice(lostData) : Effect.void),
      onFailure: ({ issue }) =>
        dieWithAdvice(
          `the data folder ${data} has no database, and this node starts an empty cloud only if the storage has no backups. The storage cannot be read: ${issue}`
        )
    }
  )
}
