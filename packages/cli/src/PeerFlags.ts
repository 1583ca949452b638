/** Flags and output formatting shared by the peer commands. */
import { NodePeer } from "@distri/node"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as os from "node:os"
import * as path from "node:path"
import { AddressFlag } from "./terminal/Connection.ts"
import { plural } from "./terminal/Output.ts"
import { failCommand } from "./terminal/Program.ts"

export const folder = Flag.String("folder").pipe(
  Flag.optional,
  Flag.withMetavar("DIR"),
  Flag.withDescription(
    "The folder with this peer's keys and files. Default: DISTRI_PEER, else ~/.distri/peer"
  )
)

/**
 * Returns the peer's folder and seeds (the node addresses to dial first). `--address` and DISTRI_NODES
 * override the addresses that `distri enrol` stored.
 */
export const resolveHome = (folderFlag: Option.Option<string>) =>
  Effect.map(AddressFlag, (addressList = process.env["DISTRI_NODES"]): NodePeer.PeerLocation => {
    const { DISTRI_PEER } = process.env
    return {
      folder:
        Option.getOrUndefined(folderFlag) ||
        DISTRI_PEER ||
        path.join(os.homedir(), ".distri", "peer"),
      // `NodePeer` splits a seed at its commas.
      seeds: addressList ? [addressList] : undefined
    }
  })

/** The flags of commands that run the peer. */
export const peerFlags = {
  folder,
  relayed: Flag.Boolean("relayed").pipe(
    Flag.withDefault(false),
    Flag.withDescription(
      "Connects through the cloud only, so that no other peer learns your address"
    )
  )
}

export const peerLayer = (flags: {
  readonly folder: Option.Option<string>
  readonly relayed: boolean
}) =>
  Effect.map(resolveHome(flags.folder), (home) =>
    NodePeer.layer({ ...home, direct: !flags.relayed })
  ).pipe(
    Layer.unwrap,
    Layer.tapError((error) =>
      error._tag === "DiskFailed" && error.reason === "InUse"
        ? failCommand(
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

export const formatViews = (views: number) => plural(views, "view")
