/**
 * Hands the free threads of a cloud to the tasks of one batch, in the order in which they ask.
 *
 * If no node has threads for the service, a slot names no node, and its task is an ordinary call. So a batch also
 * works for other services, and fails with the client's usual errors if the cloud is gone.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Stream from "effect/Stream"
import type { NodeView } from "@distri/rpc/nodes/NodeTable"
import { findService } from "@distri/rpc/nodes/pure/NodeStats"
import { withoutSpan } from "@distri/rpc/wire/Tracing"
import { LoadTracker } from "@distri/rpc/threads/loadTracker"
import * as ThreadLoads from "@distri/rpc/threads/pure/ThreadLoads"
import { ThreadStats } from "@distri/rpc/threads/ThreadStats"
import type { Address } from "@distri/rpc/transport/Address"
import type { FullClient } from "../client/protocol/ClientMembers.ts"

export interface Slot {
  readonly load: ThreadLoads.NodeLoad | undefined
  /** Must be called once. `elapsedMs` is the duration of a call that its handler has answered. */
  readonly release: (elapsedMs?: number) => void
}

export interface Slots {
  /** Only the end of the batch may interrupt this. */
  readonly take: Effect.Effect<Slot>
  readonly nowMs: () => number
}

const tickMs = 100
/** How long a batch waits for a node with threads to appear or to return, before it makes ordinary calls. */
const discoveryMs = 2000

export const makeSlots = Effect.fnUntraced(
  function* (client: FullClient, service: string, concurrency: number) {
    const clock = yield* Clock.Clock
    const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
    const waiting: Array<(slot: Effect.Effect<Slot>) => void> = []
    const startMs = nowMs()
    let views: ReadonlyArray<NodeView> = []
    let hadThreadsAtMs = -Infinity
    let taken = 0
    let taskMs = ThreadLoads.initialTaskMs

    const slotAt = (load: ThreadLoads.NodeLoad | undefined): Slot => {
      taken++
      if (load !== undefined) ThreadLoads.recordStart(load)
      // The call waits for the batch's earlier calls on that node, so its duration is that of several tasks.
      const turns = load === undefined ? 1 : Math.ceil(load.own / load.threads)
      const release = (elapsedMs?: number) => {
        taken--
        if (load !== undefined) load.own--
        if (elapsedMs !== undefined) taskMs = ThreadLoads.nextTaskMs(taskMs, elapsedMs / turns)
        handOut()
      }
      return { load, release }
    }
    const findSlot = () => {
      if (taken >= concurrency) return undefined
      const { knowsAll, loads } = tracker
      if (loads.some(({ threads }) => threads > 0)) {
        hadThreadsAtMs = nowMs()
        const load = ThreadLoads.chooseForBatch(loads, { knowsAll, taskMs, nowMs: hadThreadsAtMs })
        return load && slotAt(load)
      }
      if (!knowsAll || nowMs() - hadThreadsAtMs < discoveryMs) return undefined
      const slotsMin = nowMs() - startMs < discoveryMs ? 0 : 1
      return taken < Math.max(slotsMin, capacityOf(views, service)) ? slotAt(undefined) : undefined
    }
    const handOut = () => {
      for (let slot; waiting.length > 0 && (slot = findSlot());)
        waiting.shift()!(Effect.succeed(slot))
    }

    const tracker = new LoadTracker({
      service,
      ask: ({ address }) => client.call(ThreadStats, undefined, { node: address as Address }),
      fork: yield* FiberSet.makeRuntime(),
      onChange: handOut
    })
    const refresh = (latest: ReadonlyArray<NodeView>) => {
      tracker.refresh((views = latest), nowMs())
      handOut()
    }
    yield* client.nodes.pipe(
      Stream.runForEach((nodes) => Effect.sync(() => refresh(Array.from(nodes.values())))),
      Effect.forkScoped
    )
    yield* Effect.sync(() => refresh(views)).pipe(
      Effect.delay(tickMs),
      Effect.forever,
      Effect.forkScoped
    )

    const take = Effect.callback<Slot>((resume) => {
      waiting.push(resume)
      handOut()
    })
    return { take, nowMs } satisfies Slots
  },
  // The questions to the nodes do not belong in the caller's trace.
  (effect) => Effect.updateContext(effect, withoutSpan<Effect.Services<typeof effect>>)
)

/** By default, the cores of the nodes that offer the service. */
const capacityOf = (views: ReadonlyArray<NodeView>, service: string) =>
  views
    .filter(
      ({ info, status }) =>
        status === "up" && info.state === "ready" && findService(info.services, service)
    )
    .reduce((sum, { info }) => sum + info.capacity, 0)
