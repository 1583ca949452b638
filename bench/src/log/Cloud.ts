/** A cloud of node processes on loopback, and a client of it in this process. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as Result from "effect/Result"
import { fileURLToPath } from "node:url"
import { Client } from "@distri/core/Client"
import { StatsService } from "@distri/features/monitoring/StatsService"
import { Address } from "@distri/rpc/transport/Address"
import { freePorts } from "@distri/harness/ports"
import * as DistriNode from "@distri/node/DistriNode"
import * as Programs from "../programs.ts"
import { Entries } from "./Entries.ts"

/** The first arguments of Node.js: its flags, if any, and a file that takes the flags of `node.ts`. */
export type Program = ReadonlyArray<string>

/**
 * The program of a contender's nodes. It is the `node.ts` beside the contender's module, unless `ab/ab.ts` has named
 * that of another checkout.
 */
export const programOf = (moduleUrl: string): Program => {
  const options = new URL(moduleUrl).searchParams
  const file = options.get("node") ?? fileURLToPath(new URL("node.ts", moduleUrl))
  return [...options.getAll("flag"), file]
}

/** The number of a contender's nodes. */
export const sizeOf = (moduleUrl: string) =>
  Number(new URL(moduleUrl).searchParams.get("nodes") ?? 3)

export interface Node extends Programs.Script {
  readonly address: Address
  /** Starts it again, after it was stopped. */
  readonly restart: () => Promise<Node>
}

/** Starts `count` nodes at once, as a new cloud or in that of `running`. Resolves when all are ready. */
export const start = async (
  count: number,
  storage: Programs.Storage,
  { program = programOf(import.meta.url), running = [] as ReadonlyArray<Node> } = {}
): Promise<Array<Node>> => {
  const addresses = (await freePorts(count)).map(addressOf)
  const seeds = [...running.map(({ address }) => address), ...addresses]
  return Promise.all(
    addresses.map((address) =>
      startNode(address, [
        ...program,
        `--listen=${address}`,
        ...seeds.filter((seed) => seed !== address).map((seed) => `--seeds=${seed}`),
        ...(storage === "disk" ? [`--data=${Programs.makeTempFolder("node", storage)}`] : [])
      ])
    )
  )
}

const startNode = async (address: Address, args: ReadonlyArray<string>): Promise<Node> => ({
  ...(await Programs.startScript(address, args)),
  address,
  restart: () => startNode(address, args)
})

/** Starts the nodes of the contender at `moduleUrl`, and resolves with the port of the first. */
export const serve = async (
  storage: Programs.Storage,
  moduleUrl = import.meta.url
): Promise<number> => {
  const [first] = await start(sizeOf(moduleUrl), storage, { program: programOf(moduleUrl) })
  return Number(first!.address.split(":")[1])
}

const addressOf = (port: number): Address => Address.make(`127.0.0.1:${port}`)

/** Nodes, or the port of one. */
export type Seeds = ReadonlyArray<Node> | number

/** A client with default options. It discovers the other nodes from the seeds. */
export const clientLayer = (to: Seeds) => {
  const seeds = typeof to === "number" ? [addressOf(to)] : to.map(({ address }) => address)
  return Layer.provideMerge(Client.layer({ seeds }), DistriNode.layer)
}

export const connect = (to: Seeds) => ManagedRuntime.make(clientLayer(to)).runPromise(Client)

/** The client's handle for the `Entries` collection. */
export const entriesOf = (client: Client["Service"]) => client.collection(Entries)

/** The address of the leader. Waits for one. */
export const leaderOf = (client: Client["Service"]): Promise<string> =>
  Programs.pollUntil("a leader", async () => {
    const stats = await Effect.runPromise(client.collectStats)
    return [...stats].find(
      ([, result]) => Result.isSuccess(result) && result.success.role === "leader"
    )?.[0]
  })

/** Waits until `node` has applied the log up to `written.version`. */
export const awaitCaughtUp = (
  client: Client["Service"],
  { address }: Node,
  written: { readonly version: number }
): Promise<boolean> => {
  const fetchStats = client.call(StatsService, undefined, { node: address, timeout: "2 seconds" })
  return Programs.pollUntil(`${address} to catch up`, async () => {
    const stats = await Effect.runPromise(Effect.result(fetchStats))
    return Result.isSuccess(stats) && stats.success.version >= written.version
  })
}
