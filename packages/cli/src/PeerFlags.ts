/** Flags and output formatting shared by the peer commands. */
import { NodePeer } from "@distri/node"
import * as Flag from "effect/cli/Flag"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as os from "node:os"
import * as path from "node:path"
import { unusable } from "./Program.ts"

export const folder = Flag.String("folder").pipe(
  Flag.optional,
  Flag.withMetavar("DIR"),
  Flag.withDescription("The keys and files of this peer. Default: DISTRI_PEER, else ~/.distri/peer")
)

/**
 * Returns the peer's folder and seeds (the node addresses to dial first). If DISTRI_NODES is set, it
 * overrides the addresses that `distri enrol` stored.
 */
export const resolveHome = (folderFlag: Option.Option<string>): NodePeer.Home => {
  const { DISTRI_NODES, DISTRI_PEER } = process.env
  return {
    folder:
      Option.getOrUndefined(folderFlag) ||
      DISTRI_PEER ||
      path.join(os.homedir(), ".distri", "peer"),
    seeds: DISTRI_NODES ? [DISTRI_NODES] : undefined
  }
}

/** The flags of commands that run the peer. */
export const peerFlags = {
  folder,
  relayed: Flag.Boolean("relayed").pipe(
    Flag.withDefault(false),
    Flag.withDescription(
      "Connect through the cloud only, so that no other peer learns your address"
    )
  )
}

export const peerLayer = (flags: {
  readonly folder: Option.Option<string>
  readonly relayed: boolean
}) =>
  NodePeer.layer({ ...resolveHome(flags.folder), direct: !flags.relayed }).pipe(
    Layer.tapError((error) =>
      error._tag === "DiskFailed" && error.reason === "InUse"
        ? unusable(
            `another process runs the peer in ${error.path}, perhaps distri share; stop that one first`
          )
        : Effect.void
    )
  )

/** A flag for a number of views: how many times a grant lets its viewer access a file. */
export const viewsFlag = (name: string) =>
  Flag.Int(name).pipe(
    Flag.withMetavar("N"),
    Flag.filter(
      (views) => views >= 1 && views <= 1_000_000,
      () => "a number of views from 1 to 1000000"
    )
  )

const units = Object.entries({
  seconds: Duration.seconds,
  minutes: Duration.minutes,
  hours: Duration.hours,
  days: Duration.days,
  weeks: Duration.weeks
})

export const durationFlag = (name: string) =>
  Flag.String(name).pipe(
    Flag.withMetavar("TIME"),
    Flag.filterMap(
      (text) => {
        const [, amount, unit] = /^([\d.]+)\s*([a-z]+)$/.exec(text.trim().toLowerCase()) ?? []
        const [, toDuration] =
          units.find(([unitName]) => unit !== undefined && unitName.startsWith(unit)) ?? []
        return toDuration !== undefined && Number(amount) > 0
          ? Option.some(toDuration(Number(amount)))
          : Option.none()
      },
      () => "a time such as 30m, 12h or 7d"
    )
  )

export const formatViews = (views: number) => `${views} ${views === 1 ? "view" : "views"}`

export const formatBytes = (bytes: number) =>
  bytes < 1e6 ? `${Math.ceil(bytes / 1e3)} kB` : `${(bytes / 1e6).toFixed(1)} MB`
