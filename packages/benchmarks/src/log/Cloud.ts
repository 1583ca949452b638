/** A cloud of node processes on loopback, and a client of it in this process. */
import { Client } from "@distri/core/client/Client"
import { StatsService } from "@distri/core/cloud/PublicServices"
import { Address } from "@distri/core/transport/Address"
import { freePorts } from "@distri/harness/ports"
import * as DistriNode from "@distri/node/DistriNode"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as Result from "effect/Result"
import type { ChildProcess } from "node:child_process"
import { once } from "node:events"
import { setTimeout as sleep } from "node:timers/promises"
import { fileURLToPath } from "node:url"
import * as Programs from "../programs.ts"
import { Entries } from "./Entries.ts"

export interface Node {
  readonly address: Address
  /** The folder for the node's log. If undefined, the log is in memory. */
  readonly data: string | undefined
  readonly seeds: ReadonlyArray<Address>
  readonly process: ChildProcess
  /** The message with which it reported that it is ready. */
  readonly greeting: string
}

/** Starts `count` nodes at once; resolves when all are ready. */
export const start = async (
  count: number,
  storage: Programs.Storage,
  program = defaultProgram,
  nodeJsFlags: ReadonlyArray<string> = []
): Promise<ReadonlyArray<Node>> => {
  const addresses = (await freePorts(count)).map(addressOf)
  return Promise.all(
    addresses.map((address) =>
      startNode(
        {
          address,
          data: storage === "disk" ? Programs.makeTempFolder("node", storage) : undefined,
          seeds: addresses.filter((other) => other !== address)
        },
        program,
        nodeJsFlags
      )
    )
  )
}

/** Resolves when the node reports over IPC that it is ready. To restart a node, pass it as `options`. */
export const startNode = async (
  options: Omit<Node, "process" | "greeting">,
  program = defaultProgram,
  nodeJsFlags: ReadonlyArray<string> = []
): Promise<Node> => {
  const { address, data, seeds } = options
  const args = ["--listen", address, ...seeds.flatMap((seed) => ["--seeds", seed])]
  if (data !== undefined) args.push("--data", data)
  // The nodes inherit the Node.js flags of this process, such as `--cpu-prof`.
  const flags = [...process.execArgv, ...nodeJsFlags]
  const child = await Programs.start(process.execPath, [...flags, program, ...args], {
    name: address,
    stdio: ["ignore", "pipe", "inherit", "ipc"]
  })
  let lastOutput = ""
  child.stdout!.on("data", (text) => (lastOutput = String(text)))
  const earlyExit = once(child, "exit").then(([status]) => {
    throw new Error(`node ${address} exited with ${status} before it was ready: ${lastOutput}`)
  })
  const [greeting] = await Promise.race([earlyExit, once(child, "message")])
  return { ...options, process: child, greeting }
}

const defaultProgram = fileURLToPath(new URL("node.ts", import.meta.url))

/**
 * The program of a contender's nodes, and their flags for Node.js. It is the `node.ts` beside the contender's
 * module, unless `ab/ab.ts` has named that of another checkout.
 */
export const programOf = (moduleUrl: string): readonly [string, ReadonlyArray<string>] => {
  const options = new URL(moduleUrl).searchParams
  return [
    options.get("node") ?? fileURLToPath(new URL("node.ts", moduleUrl)),
    options.getAll("flag")
  ]
}

export const addressOf = (port: number): Address => Address.make(`127.0.0.1:${port}`)

/** Connects a client with default options. It discovers the other nodes from the seeds. */
export const connect = (seeds: ReadonlyArray<Address>): Promise<Client["Service"]> =>
  ManagedRuntime.make(Client.layer({ seeds }).pipe(Layer.provide(DistriNode.layer))).runPromise(
    Client
  )

/** The client's handle for the `Entries` collection. */
export const entriesOf = (client: Client["Service"]) => client.collection(Entries)

/** The address of the leader. Waits for one. */
export const leaderOf = (client: Client["Service"]): Promise<string> =>
  pollUntil("a leader", async () => {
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
): Promise<true> => {
  const fetchStats = client.call(StatsService, undefined, { node: address, timeout: "2 seconds" })
  return pollUntil(`${address} to catch up`, async () => {
    const stats = await Effect.runPromise(Effect.result(fetchStats))
    return Result.isSuccess(stats) && stats.success.version >= written.version ? true : undefined
  })
}

const pollTimeoutMs = 600_000

const pollUntil = async <A>(
  description: string,
  poll: () => Promise<A | undefined>
): Promise<A> => {
  const startMs = performance.now()
  while (performance.now() - startMs < pollTimeoutMs) {
    const result = await poll()
    if (result !== undefined) return result
    await sleep(20)
  }
  throw new Error(`timed out after ${pollTimeoutMs / 1000} s waiting for ${description}`)
}
