/** Keeps the `NodeLoad` of each node that has threads current, by asking it for `ThreadStats`. */
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import type { NodeView } from "../nodes/NodeTable.ts"
import type { NodeId } from "../wire/UpdateInfo.ts"
import * as ThreadLoads from "./pure/ThreadLoads.ts"
import { hasThreads } from "./ThreadStats.ts"
import type { PoolStats } from "./pure/ThreadLoads.ts"

const freshForMs = 500
const askTimeout = "5 seconds"

interface Options {
  readonly service: string
  readonly ask: (load: ThreadLoads.NodeLoad) => Effect.Effect<ReadonlyArray<PoolStats>, unknown>
  readonly fork: (effect: Effect.Effect<void>) => Fiber.Fiber<void, unknown>
  readonly onChange?: () => void
}

interface Tracked extends ThreadLoads.NodeLoad {
  askedAtMs: number
  asking: Fiber.Fiber<void, unknown> | undefined
  /** Whether a first question has been answered, or has failed. */
  isKnown: boolean
}

export class LoadTracker {
  readonly #options: Options
  #tracked: ReadonlyArray<Tracked> = []

  constructor(options: Options) {
    this.#options = options
  }

  /** The ready nodes that have threads for any service, as of the last `refresh`. */
  get loads(): ReadonlyArray<ThreadLoads.NodeLoad> {
    return this.#tracked
  }

  get knowsAll(): boolean {
    return this.#tracked.every(({ isKnown }) => isKnown)
  }

  /** Asks the nodes whose last answer is stale. Returns the latest question to each. */
  refresh(views: Iterable<NodeView>, nowMs: number): ReadonlyArray<Fiber.Fiber<void, unknown>> {
    const previous = new Map<NodeId, Tracked>(this.#tracked.map((each) => [each.node, each]))
    this.#tracked = Array.from(views)
      .filter(({ info }) => info.state === "ready" && hasThreads(info))
      .map(({ info: { address, node } }) =>
        Object.assign(previous.get(node) ?? untracked(node, address), { address })
      )
    return this.#tracked.map((load) => {
      const { askedAtMs, asking } = load
      if (asking && (nowMs - askedAtMs < freshForMs || asking.pollUnsafe() === undefined))
        return asking
      load.askedAtMs = nowMs
      load.ownPeak = load.own
      return (load.asking = this.#options.fork(this.#ask(load)))
    })
  }

  #ask(load: Tracked) {
    const { ask, onChange, service } = this.#options
    return Effect.timeout(ask(load), askTimeout).pipe(
      Effect.orElseSucceed(() => []),
      Effect.map((pools) => {
        ThreadLoads.recordStats(load, service, pools)
        load.isKnown = true
        onChange?.()
      })
    )
  }
}

const untracked = (node: NodeId, address: string): Tracked => ({
  ...ThreadLoads.make(node, address),
  askedAtMs: -Infinity,
  asking: undefined,
  isKnown: false
})
