/**
 * Shares what this process knows about the nodes of the cloud.
 *
 * Connections deliver the nodes' reports (UpdateInfo), a timer marks a silent node as `suspect` after 3 s and
 * `down` after 10 s, and Placement reads the result from `nodes`. The rules are in `pure/NodeTable.ts`.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as SubscriptionRef from "effect/SubscriptionRef"
import * as SynchronizedRef from "effect/SynchronizedRef"
import { Halt } from "../base/Halt.ts"
import { coarseSleepUntil } from "../base/sharedTimer.ts"
import * as Table from "./pure/NodeTable.ts"
import type { NodeId, UpdateInfo } from "../wire/UpdateInfo.ts"

/** @category models */
export type NodeView = Table.NodeView

/** @category services */
export class NodeTable extends Context.Service<
  NodeTable,
  {
    // A client marks a running node `suspect` and then `down` if it has no connection to the node.
    // Do not filter by status when you choose a node to connect to.
    /** The newest report of each node, with its status. A new map for every change. */
    readonly nodes: SubscriptionRef.SubscriptionRef<ReadonlyMap<NodeId, NodeView>>

    /**
     * Records a report, unless the table has a newer one. `ageMs`: the age of a forwarded report when it was
     * sent; default 0. The caller must have checked that the sender may report for `info.node`.
     */
    readonly report: (info: UpdateInfo, ageMs?: number) => Effect.Effect<void>

    /**
     * Records a heartbeat: the last report of `node` is still current. If the node was suspect or down,
     * returns an effect that the caller must run to update the status.
     */
    readonly heard: (node: NodeId) => Effect.Effect<void> | undefined

    /**
     * The monotonic time of the last report or heartbeat of `node`, or `-Infinity` if it is unknown. The time
     * in `nodes` may be older, because a heartbeat alone does not update `nodes`.
     */
    readonly heardAtMs: (node: NodeId) => number

    /** Records that the connection to `node` broke. `node` is suspect until its next report or heartbeat. */
    readonly broke: (node: NodeId) => Effect.Effect<void>
  }
>()("@distri/core/cloud/NodeTable") {
  static readonly layer = Layer.effect(
    NodeTable,
    Effect.gen(function* () {
      const halt = yield* Halt
      const state = yield* SynchronizedRef.make(Table.initial)
      const nodes = yield* SubscriptionRef.make<ReadonlyMap<NodeId, NodeView>>(new Map())

      // Reads the clock, applies the event and publishes under one lock; otherwise two events could be
      // reordered. If the step throws, `halt.guard` reports the defect, which stops the node.
      const dispatch = (toEvent: (nowMs: number) => Table.Event) =>
        SynchronizedRef.updateEffect(
          state,
          Effect.fnUntraced(function* (current) {
            const nowMs = Number(yield* Clock.monotonicTimeNanos) / 1_000_000
            const [next, hasChanged] = Table.step(current, toEvent(nowMs))
            if (hasChanged) yield* SubscriptionRef.set(nodes, next.nodes)
            return next
          })
        ).pipe(Effect.uninterruptible, halt.guard)

      const clock = yield* Clock.Clock
      const monotonicMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1_000_000
      /** Heartbeat times since the last tick. They are buffered because most change no status. */
      const heartbeats = new Map<NodeId, number>()
      const tick = dispatch((nowMs) => {
        const event = { _tag: "Ticked", heartbeats: new Map(heartbeats), nowMs } as const
        heartbeats.clear()
        return event
      })
      const nextChangeAtMs = () => Table.dueAtMs(SynchronizedRef.getUnsafe(state), heartbeats)
      yield* coarseSleepUntil(nextChangeAtMs).pipe(
        Effect.andThen(tick),
        Effect.forever({ disableYield: true }),
        Effect.forkScoped
      )

      return NodeTable.of({
        nodes,
        report: (info, ageMs = 0) =>
          dispatch((nowMs) => ({ _tag: "Reported", info, ageMs, nowMs })),
        heard: (node) => {
          const view = SubscriptionRef.getUnsafe(nodes).get(node)
          if (view === undefined) return undefined
          heartbeats.set(node, monotonicMs())
          return view.status === "up" ? undefined : tick
        },
        heardAtMs: (node) =>
          Math.max(
            heartbeats.get(node) ?? -Infinity,
            SynchronizedRef.getUnsafe(state).nodes.get(node)?.heardAtMs ?? -Infinity
          ),
        broke: (node) => dispatch((nowMs) => ({ _tag: "ConnectionBroke", node, nowMs }))
      })
    })
  )
}
