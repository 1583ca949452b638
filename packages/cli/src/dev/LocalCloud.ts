/** The nodes of `distri dev`: starts and stops their processes, and injects faults. */
import { Address } from "@distri/core"
import type { Action, ProcessState } from "@distri/dashboard/Supervisor"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { join } from "node:path"
import { ProgramProcess } from "./ProgramProcess.ts"
import { describeSlowStart, type Report } from "./restartPolicy.ts"

export interface LocalNode {
  readonly name: string
  readonly address: Address.Address
  state: ProcessState
  /** The latest process, which may have exited. Absent until the first `restart`. */
  process?: ProgramProcess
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
  /** Whether the program imports `distri/serve`. A process tells that only once it has loaded that far. */
  readonly serves?: boolean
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

const restartGraceMs = 30_000

export class LocalCloud {
  readonly nodes: ReadonlyArray<LocalNode>
  readonly #options: Options

  constructor(options: Options) {
    this.#options = options
    this.nodes = options.addresses.map((address, index) => ({
      name: `node-${index + 1}`,
      address,
      state: "starting"
    }))
  }

  ask(node: LocalNode): Effect.Effect<Report | undefined> {
    return this.#options.ask(node.address)
  }

  stop(node: LocalNode, graceMs: number): Effect.Effect<unknown> {
    return Effect.suspend(() => {
      // A paused process cannot handle the SIGTERM that `stop` sends.
      if (node.state === "paused") node.process!.signal("SIGCONT")
      node.state = "stopping"
      return node.process?.stop(graceMs) ?? Effect.void
    })
  }

  /** Stops the node's process, if it has one, and starts a new one. Does not wait until it is ready. */
  restart(node: LocalNode): Effect.Effect<unknown> {
    const { addresses, dataFolder, log, main, scope } = this.#options
    const storage = process.env.DISTRI_DEV_STORAGE || join(dataFolder, "storage")
    const env = {
      ...this.#options.env,
      DISTRI_ROLE: "node",
      DISTRI_UNDER_DEV: "1",
      DISTRI_NODES: addresses.join(","),
      DISTRI_SELF: node.address,
      DISTRI_NAME: node.name,
      DISTRI_DATA: join(dataFolder, node.name),
      DISTRI_STORAGE: process.env.DISTRI_STORAGE || storage,
      DISTRI_DEV_STORAGE: storage,
      // With a token, all nodes of a `create-distri` project would serve a dashboard on the same port.
      DASHBOARD_TOKEN: undefined
    }
    return Effect.flatMap(this.stop(node, restartGraceMs), () => {
      node.process = new ProgramProcess([main], env, (line) => log(node.name, line))
      this.#setState(node, "starting")
      return Effect.forkIn(this.#monitor(node, node.process), scope)
    })
  }

  perform(node: LocalNode, action: Action): Effect.Effect<unknown> {
    if (action === "start") return this.restart(node)
    const [state, signal] = stateAndSignalByAction[action]
    return Effect.sync(() => {
      if (signal) node.process?.signal(signal)
      this.#setState(node, state)
    })
  }

  #setState(node: LocalNode, state: ProcessState) {
    node.state = state
    node.problem = undefined
    if (state !== "starting" && state !== "failed")
      this.#options.log("dev", `${node.name} is ${state}`)
    this.#applyPartitions()
  }

  /** Blocks the connections between each `cut` node and the other nodes, and unblocks all others. */
  #applyPartitions() {
    for (const from of this.nodes) {
      const blocked = this.nodes.filter(
        (to) => to !== from && (from.state === "cut" || to.state === "cut")
      )
      from.process?.blockPorts(blocked.map(({ address }) => Address.parts(address).port))
    }
  }

  /** Marks the node as running once it is ready, and as failed if `child` exits unexpectedly. */
  #monitor(node: LocalNode, child: ProgramProcess) {
    const { awaitReady, log, serves = false } = this.#options
    const isStarting = () => node.process === child && node.state === "starting"
    const explain = Effect.map(this.ask(node), (report) => {
      const text = describeSlowStart(node, this.nodes, report, serves || child.serves)
      if (isStarting() && text !== node.problem) log("dev", (node.problem = text))
    })
    const warnIfSlow = explain.pipe(
      Effect.andThen(Effect.sleep("5 seconds")),
      Effect.forever,
      Effect.delay("20 seconds")
    )
    const markRunningWhenReady = Effect.map(
      Effect.raceFirst(awaitReady(node.address), warnIfSlow),
      () => {
        if (isStarting()) this.#setState(node, "running")
      }
    )
    return Effect.map(
      Effect.raceFirst(child.exited, Effect.andThen(markRunningWhenReady, Effect.never)),
      (status) => {
        if (node.process !== child || node.state === "stopping" || node.state === "killed") return
        const summary = `${node.name} exited (${status}). It starts again when the program changes.`
        this.#setState(node, "failed")
        node.problem = `${summary}\n\n${child.output}`
        log("dev", summary)
      }
    )
  }
}
