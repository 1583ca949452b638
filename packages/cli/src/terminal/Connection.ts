/**
 * Connects a command to the cloud that `--address` or the environment names, and fetches the reports and
 * stats of its nodes.
 */
import { Address, type CallError, Client, type Stats, StatsService } from "@distri/core"
import { CloudKeys } from "@distri/core/peer/PeerPlatform"
import { Transport } from "@distri/rpc/transport/Transport"
import { OperatorName } from "@distri/core/operator/operatorName"
import { DistriNode } from "@distri/node"
import * as Command from "effect/cli/Command"
import * as GlobalFlag from "effect/cli/GlobalFlag"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import { hostname, userInfo } from "node:os"
import { textFlag } from "./Flags.ts"
import { notFound } from "./Output.ts"
import { failCommand } from "./Program.ts"

export const AddressFlag = GlobalFlag.Setting("address")({
  flag: textFlag(
    "address",
    "HOST:PORT",
    "One or more nodes. Default: DISTRI_NODES, else 127.0.0.1:7400"
  )
})

/** The addresses to dial first. */
export const seeds = Effect.flatMap(
  AddressFlag,
  (given): Effect.Effect<ReadonlyArray<string>, Error> =>
    given === undefined
      ? Effect.try({
          try: () => DistriNode.clientSettings().seeds,
          catch: (error) => error as Error
        })
      : Effect.fromResult(Address.list(given))
)

export const clientLayer = Layer.unwrap(
  Effect.map(seeds, (seeds) => Client.layer({ seeds, operator: true }))
).pipe(Layer.provide(DistriNode.layer), Layer.merge(Layer.sync(OperatorName, operatorName)))

/** A container may run under a user id that has no name. */
function operatorName() {
  const user = Result.getOrElse(
    Result.try(() => userInfo().username),
    () => "unknown"
  )
  return process.env["DISTRI_OPERATOR"] || `${user}@${hostname()}`
}

/** Whether DISTRI_KEY names a key, and that is not the cloud key. */
export const hasClientKey = Effect.gen(function* () {
  return (yield* Transport).isProven === true && (yield* CloudKeys) === undefined
}).pipe(Effect.provide(DistriNode.layer))

export const withClient = <Name extends string, Input, ContextInput, E, R>(
  command: Command.Command<Name, Input, ContextInput, E, R>
) => Command.provide(command, clientLayer)

/**
 * Fills the client's node table. One reply from any seed is enough, because a node sends the reports of all
 * nodes before its first reply. Calls each seed directly, since placement would skip one that is not ready.
 */
export const discover = Effect.gen(function* () {
  const { call } = yield* Client
  const failures: Array<string> = []
  const ask = (address: string) =>
    call(StatsService, undefined, {
      node: Address.Address.make(address),
      timeout: "5 seconds"
    }).pipe(
      Effect.tapError((error) =>
        Effect.sync(() => failures.push(`${address}: ${describeError(error)}`))
      )
    )
  yield* Effect.raceAll((yield* seeds).map(ask)).pipe(
    Effect.catch(() =>
      failCommand(
        `no node answers (${failures.join("; ")})${failures.some(isOfKey) ? "" : "; start the cloud, or name a node with --address or DISTRI_NODES"}`
      )
    )
  )
})

/** Such a node runs, and its failure names the cure. */
const isOfKey = (failure: string) => failure.includes("DISTRI_KEY")

export const currentViews = Effect.gen(function* () {
  const nodeTable = yield* Stream.runHead((yield* Client).nodes)
  return [...Option.getOrThrow(nodeTable).values()]
})

/** Discovers the nodes, and returns the view of each: its latest report (`info`) and its status. */
export const discoverViews = Effect.andThen(discover, currentViews)

/** Each call here goes to one address, so `tried[0]` is the node that was called. */
const describeError = (error: CallError) =>
  (error._tag === "CloudUnreachable" ? error.tried[0]?.why : undefined) ?? error.message

/** The options that pin a call to the node with this name or address. Empty if `name` is undefined. */
export const atNode = Effect.fnUntraced(function* (name: string | undefined) {
  if (name === undefined) return {}
  const reports = (yield* discoverViews).map(({ info }) => info)
  const found = reports.find(({ address, node }) => node === name || address === name)
  // No node reports one that is down or has just begun to start.
  if (found === undefined && (yield* seeds).includes(name as Address.Address))
    return { node: Address.Address.make(name) }
  if (found === undefined)
    return yield* notFound(
      "node",
      name,
      reports.map(({ node }) => node)
    )
  return { node: Address.Address.make(found.address) }
})

/** The stats of each node that the client already knows, or why it did not reply. */
export const currentStats = Effect.gen(function* () {
  const views = yield* currentViews
  const { collectStats } = yield* Client
  return Array.from(yield* collectStats, ([address, result]): Stats.Stats | Unreachable => {
    if (result._tag === "Success") return result.success
    const node = views.find(({ info }) => info.address === address)?.info.node ?? address
    return { node, address, state: "unreachable", error: describeError(result.failure) }
  }).toSorted((a, b) => a.node.localeCompare(b.node, "en", { numeric: true }))
})

/** Like `currentStats`, but discovers the nodes first. */
export const discoverStats = Effect.andThen(discover, currentStats)

export interface Unreachable {
  readonly node: string
  readonly address: string
  readonly state: "unreachable"
  readonly error: string
}

export const hasReplied = (node: Stats.Stats | Unreachable) => node.state !== "unreachable"
