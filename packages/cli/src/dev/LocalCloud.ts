/** The nodes of `distri dev`: starts and stops their processes, and injects faults. */
import { Address } from "@distri/core"
import type { Action, ProcessState } from "@distri/dashboard/protocol/Supervisor"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { join } from "node:path"
import { describeSlowStart, type Report } from "./restartPolicy.ts"
import { Runner } from "./Runner.ts"

export interface LocalNode {
  readonly name: string
  readonly address: Address.Address
  state: ProcessState
  readonly runner: Runner
  /** The message that the dashboard shows if the node has failed or is slow to start. */
  problem?: string | undefined
}

interface Options {
  /** The path of the user's program. */
  readonly main: string
  readonly addresses: ReadonlyArray<Address.Address>
  readonly dataFolder: string
  /** Variables beside those that place each node. */
  readonly env?: NodeJS.ProcessEnv
  readonly scope: Scope.Scope
  readonly awaitReady: (address: Address.Address) => Effect.Effect<unknown>
  /** Gives undefined if the node does not answer. */
  readonly ask: (address: Address.Address) => Effect.Effect<Report | undefined>
  readonly log: (source: string, line: string) => void
}

/** The actions that the dashboard offers. `cut` partitions a node from the other nodes. */
export const actionsByState: Readonly<Record<ProcessState, ReadonlyArray<Action>>> = {
  starting: [],
  // Windows has no SIGSTOP.
  running: process.platform === "win32" ? ["kill", "cut"] : ["kill", "pause", "cut"],
  stopping: [],
  failed: ["start"],
  killed: ["start"],
  paused: ["resume"],
  cut: ["reconnect"]
}

const stateAndSignalByAction = {
  kill: ["killed", "SIGKILL"],
  pause: ["paused", "SIGSTOP"],
  resume: ["running", "SIGCONT"],
  cut: ["cut", undefined],
  reconnect: ["running", undefined]
} as const

export class LocalCloud {
  readonly nodes: ReadonlyArray<LocalNode>
  readonly #options: Options

  constructor(options: Options) {
    this.#options = options
    this.nodes = options.addresses.map((address, index) => {
      const name = `node-${index + 1}`
      const runner = new Runner({
        ...options,
        name,
        env: envOf(name, address, options),
        onExit: (status) => this.#onExit(node, status)
      })
      const node: LocalNode = { name, address, state: "starting", runner }
      return node
    })
  }

  ask(node: LocalNode): Effect.Effect<Report | undefined> {
    return this.#options.ask(node.address)
  }

  stop(node: LocalNode, graceMs: number): Effect.Effect<unknown> {
    return Effect.suspend(() => {
      // A paused process cannot handle the SIGTERM that `stop` sends.
      if (node.state === "paused") node.runner.process!.signal("SIGCONT")
      node.state = "stopping"
      return node.runner.stop(graceMs)
    })
  }

  /** Brings the node to the current program. Does not wait until it is ready. */
  restart(node: LocalNode): Effect.Effect<unknown> {
    const { awaitReady } = this.#options
    const { runner } = node
    return Effect.suspend(() => {
      const before = runner.process
      this.#setState(node, "starting")
      const settle = Effect.gen({ self: this }, function* () {
        const { process } = runner
        if (process === undefined || (!process.isAlive && runner.rejection))
          return this.#setState(node, "failed")
        // `serve` has said itself that its node is ready.
        if (!process.serves) yield* Effect.raceFirst(awaitReady(node.address), process.exited)
        if (process.isAlive) this.#setState(node, "running", { isQuiet: process === before })
        else this.#onExit(node, yield* process.exited)
      })
      return runner.update((update) =>
        Effect.raceFirst(Effect.andThen(update, settle), this.#warnIfSlow(node))
      )
    })
  }

  perform(node: LocalNode, action: Action): Effect.Effect<unknown> {
    if (action === "start") return this.restart(node)
    const [state, signal] = stateAndSignalByAction[action]
    return Effect.sync(() => {
      if (signal) node.runner.process?.signal(signal)
      this.#setState(node, state)
    })
  }

  #setState(node: LocalNode, state: ProcessState, { isQuiet = false } = {}) {
    node.state = state
    node.problem = undefined
    if (!isQuiet && state !== "starting" && state !== "failed")
      this.#options.log("dev", `${node.name} is ${state}`)
    this.#applyPartitions()
  }

  /** Blocks the connections between each `cut` node and the other nodes, and unblocks all others. */
  #applyPartitions() {
    for (const from of this.nodes) {
      const blocked = this.nodes.filter(
        (to) => to !== from && (from.state === "cut" || to.state === "cut")
      )
      from.runner.blockPorts(blocked.map(({ address }) => Address.parts(address).port))
    }
  }

  #warnIfSlow(node: LocalNode) {
    const explain = Effect.map(this.ask(node), (report) => {
      const { hasCompiled, serves } = node.runner
      const text = describeSlowStart(node, this.nodes, report, serves || !hasCompiled)
      if (node.state === "starting" && text !== node.problem)
        this.#options.log("dev", (node.problem = text))
    })
    return explain.pipe(
      Effect.andThen(Effect.sleep("5 seconds")),
      Effect.forever,
      Effect.delay("20 seconds")
    )
  }

  #onExit(node: LocalNode, status: number | string) {
    if (["stopping", "killed", "failed"].includes(node.state)) return
    const summary = `${node.name} exited (${status}). It will restart when the program changes.`
    this.#setState(node, "failed")
    node.problem = `${summary}\n\n${node.runner.process!.output}`
    this.#options.log("dev", summary)
  }
}

const envOf = (name: string, address: string, { addresses, dataFolder, env }: Options) => {
  const storage = process.env.DISTRI_DEV_STORAGE || join(dataFolder, "storage")
  return {
    ...env,
    // A gateway has a process of its own only where it can outlive a node.
    DISTRI_ROLE: addresses.length === 1 ? "both" : "node",
    DISTRI_NODES: addresses.join(","),
    DISTRI_SELF: address,
    DISTRI_NAME: name,
    DISTRI_DATA: join(dataFolder, name),
    // For a program whose options depend on its engine.
    DISTRI_ENGINE: process.env.DISTRI_DEV_ENGINE || process.env.DISTRI_ENGINE,
    DISTRI_STORAGE: process.env.DISTRI_STORAGE || storage,
    DISTRI_DEV_STORAGE: storage,
    // With a token, all nodes of a `create-distri` project would serve a dashboard on the same port.
    DASHBOARD_TOKEN: undefined
  }
}
