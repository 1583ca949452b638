/**
 * The load balancer: picks the node for each request, and records the outcome for later choices.
 *
 * The algorithm is in `pure/Placement.ts`. This service supplies the clock and the node table, probes two
 * nodes (asks for their load) if the known load is stale, and returns a `Ticket` for each request. To use
 * another algorithm, pass your own layer as `placement` to `Client.layer`.
 *
 * **Gotchas**
 *
 * - If a ticket's `done` is never called, its request counts as in flight forever. Call `pick` in
 *   `Effect.acquireUseRelease` or inside an uninterruptible region, so that no interruption falls between
 *   `pick` and `done`.
 * - The clock and the random numbers come from the context in which the layer is built.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Random from "effect/Random"
import * as Schema from "effect/Schema"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { NodeTable, type NodeView } from "./NodeTable.ts"
import * as Algorithm from "./pure/Placement.ts"
import { NodeId } from "../wire/UpdateInfo.ts"
import type { Address } from "../transport/Address.ts"
import * as NodeStats from "./pure/NodeStats.ts"

/**
 * How a request ended, for placement.
 *
 * @category models
 */
export type Outcome = NodeStats.Outcome

/**
 * The load that a node reports in each reply and in its answer to a probe.
 *
 * @category models
 */
export type LoadReport = NodeStats.LoadReport

/**
 * One request to `node`. It counts as in flight until `done` is called; further calls of `done` do nothing.
 * `report` is the load that came with the reply, if any.
 *
 * @category models
 */
export interface Ticket {
  readonly node: NodeId
  readonly done: (outcome: Outcome, report?: LoadReport) => void
}

/**
 * No known node can take the request now. Nothing was sent.
 *
 * `tried`: the skipped nodes, and why. `retryAfterMs`: the time until the first overloaded node has room;
 * absent if no node was skipped only for being overloaded.
 *
 * @category errors
 */
export class NoNodeAvailable extends Schema.TaggedError<NoNodeAvailable>()("NoNodeAvailable", {
  service: Schema.String,
  tried: Schema.Array(Schema.Struct({ node: NodeId, why: Schema.String })),
  retryAfterMs: Schema.optionalKey(Schema.Number)
}) {
  override get message() {
    const reasons = this.tried.map(({ node, why }) => `${node} ${why}`).join("; ")
    return `no node can take "${this.service}": ${reasons || "no node is known"}. ${adviceFor(this)}`
  }
}

const adviceFor = ({ retryAfterMs, tried }: NoNodeAvailable): string => {
  if (retryAfterMs !== undefined) return `Try again in ${Math.ceil(retryAfterMs)} ms.`
  return tried.length === 0
    ? "Check the address of the cloud, and that a node runs there."
    : "Wait until a node is ready, or start one that offers the service."
}

/** Set while a client is built in a node's process. That node then gets every request that it can take. */
export const PreferredNode = Context.Reference<
  { readonly node: NodeId; readonly address: Address } | undefined
>("@distri/core/nodes/PreferredNode", { defaultValue: () => undefined })

/** @category services */
export class Placement extends Context.Service<
  Placement,
  {
    /**
     * Picks a node for one request of `service`.
     *
     * - `candidates`: the nodes with a live connection. `exclude`: those this request has tried.
     * - `probe`: asks a node for its load, bypassing the node's admission control. At most two probes run, in
     *   parallel, for at most 20 ms; a failure counts as no answer.
     *
     * Fails with `NoNodeAvailable` if no candidate can take the request.
     */
    readonly pick: (
      service: string,
      options: {
        readonly candidates: ReadonlySet<NodeId>
        readonly exclude?: ReadonlySet<NodeId>
        readonly probe: (node: NodeId) => Effect.Effect<LoadReport, unknown>
      }
    ) => Effect.Effect<Ticket, NoNodeAvailable>
    /**
     * An optional synchronous fast path for choices that need no probe. If it is absent or returns
     * `undefined`, the client calls `pick`. Call `done` as a method of the returned ticket: it may use
     * `this`. `nowMs` is the current time of the monotonic clock, if the caller has already read it.
     * `candidates` is a set of nodes, or a map with nodes as keys.
     */
    readonly pickNow?: (
      service: string,
      candidates: Pick<ReadonlyMap<NodeId, unknown>, "keys">,
      nowMs?: number
    ) => Ticket | undefined
  }
>()("@distri/core/cloud/Placement") {
  /** Power of two choices: picks the better of two random nodes by load, latency and capacity. */
  static readonly layer = Layer.effect(
    Placement,
    Effect.gen(function* () {
      const table = yield* NodeTable
      const clock = yield* Clock.Clock
      const prng = yield* Random.Random
      const random = () => prng.nextDoubleUnsafe()
      const now = () => Number(clock.monotonicTimeNanosUnsafe()) / 1_000_000
      const state = NodeStats.make()
      const preferred = (yield* PreferredNode)?.node

      /** Wraps `done` in a closure, so that callers of `pick` may call it without its ticket as `this`. */
      const makeBoundTicket = (service: string, node: NodeId): Ticket => {
        const ticket = new DefaultTicket(NodeStats.recordsOf(state, node, service), now, now())
        return { node, done: (outcome, report) => ticket.done(outcome, report) }
      }

      const pick: Placement["Service"]["pick"] = Effect.fnUntraced(function* (service, options) {
        const { candidates, exclude = noNodes, probe } = options
        const views = SubscriptionRef.getUnsafe(table.nodes)
        const choice = Algorithm.choose(state, {
          service,
          nowMs: now(),
          random,
          candidates: viewsOf(views, candidates),
          exclude,
          preferred
        })
        if (choice._tag === "Chosen") return makeBoundTicket(service, choice.node)
        if (choice._tag === "None") return yield* noNodeError(service, choice, views, candidates)
        const probeAndRecord = ({ info: { node } }: NodeView) =>
          probe(node).pipe(
            Effect.tap((report) =>
              Effect.sync(() =>
                NodeStats.recordLoad(NodeStats.recordsOf(state, node, service), report, now())
              )
            ),
            Effect.timeoutOption(choice.waitMs),
            Effect.ignoreCause
          )
        yield* Effect.all(choice.nodes.map(probeAndRecord), { concurrency: 2, discard: true })
        const node = Algorithm.chooseByScore(state, {
          service,
          nowMs: now(),
          random,
          nodes: choice.nodes
        })
        return makeBoundTicket(service, node)
      })

      const pickNow: Placement["Service"]["pickNow"] = (service, candidates, nowMs = now()) => {
        const choice = Algorithm.choose(state, {
          service,
          nowMs,
          random,
          candidates: viewsOf(SubscriptionRef.getUnsafe(table.nodes), candidates),
          exclude: noNodes,
          preferred
        })
        return choice._tag === "Chosen"
          ? new DefaultTicket(NodeStats.recordsOf(state, choice.node, service), now, nowMs)
          : undefined
      }

      return Placement.of({ pick, pickNow })
    })
  )
}

/** The ticket of `Placement.layer`. A class, because a closure per request would take twice the memory. */
class DefaultTicket implements Ticket {
  readonly node: NodeId
  readonly #now: () => number
  readonly #startedAtMs: number
  /** The statistics that the reply updates. Cleared by `done`, so that a second call does nothing. */
  #records: NodeStats.Records | undefined

  constructor(records: NodeStats.Records, now: () => number, startedAtMs: number) {
    this.node = records.node
    this.#now = now
    this.#startedAtMs = startedAtMs
    this.#records = records
    NodeStats.recordStart(records, startedAtMs)
  }

  done(outcome: Outcome, report?: LoadReport): void {
    const records = this.#records
    if (records === undefined) return
    this.#records = undefined
    const nowMs = this.#now()
    NodeStats.recordEnd(records, outcome, nowMs - this.#startedAtMs, nowMs)
    if (report !== undefined) NodeStats.recordLoad(records, report, nowMs)
  }
}

const noNodes: ReadonlySet<NodeId> = new Set()

type Views = ReadonlyMap<NodeId, NodeView>

const viewsOf = (
  views: Views,
  candidates: Pick<ReadonlyMap<NodeId, unknown>, "keys">
): ReadonlyArray<NodeView> => {
  const found: Array<NodeView> = []
  for (const node of candidates.keys()) {
    const view = views.get(node)
    if (view !== undefined) found.push(view)
  }
  return found
}

/**
 * Builds the error, adding the nodes that `Algorithm.choose` never saw: those without a connection or a
 * report.
 */
const noNodeError = (
  service: string,
  choice: Extract<Algorithm.Choice, { _tag: "None" }>,
  views: Views,
  candidates: ReadonlySet<NodeId>
): NoNodeAvailable => {
  const unreported = [...candidates].filter((node) => !views.has(node))
  const unconnected = [...views.keys()].filter((node) => !candidates.has(node))
  return new NoNodeAvailable({
    service,
    tried: [
      ...choice.tried,
      ...unreported.map((node) => ({ node, why: "has not reported yet" })),
      ...unconnected.map((node) => ({ node, why: "is not connected" }))
    ],
    ...(choice.retryAfterMs === undefined ? {} : { retryAfterMs: choice.retryAfterMs })
  })
}
