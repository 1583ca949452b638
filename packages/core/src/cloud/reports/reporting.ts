/** Sends this node's report (`UpdateInfo`) to other nodes, or only a heartbeat if the report is unchanged. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { monotonicMsOf } from "@distri/rpc/base/monotonicMs"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { fullMeshMax } from "@distri/log/membership/pure/PollTargets"
import type { ClientConnection } from "@distri/rpc/wire/ClientConnection"
import { coarseSleep } from "@distri/rpc/base/sharedTimer"
import type { NodeReport } from "./NodeReport.ts"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import type { UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import { UpdateScheduler } from "./UpdateScheduler.ts"
import type { Recipients } from "./nodeList.ts"

/** A report is resent after this long, even if unchanged. */
const resendAfterMs = 10_000
const sampleLoadEveryMs = 250

type Send = (connection: ClientConnection) => Effect.Effect<void>

interface OutgoingReport {
  readonly info: UpdateInfo
  readonly broadcastAtMs: number
  /** The connections on which this report was sent, and which therefore need only a heartbeat. */
  readonly sentTo: WeakSet<ClientConnection>
}

/**
 * Starts sending reports to the nodes that `recipients` selects (see `nodeList.ts`). Returns an effect that
 * tells the scheduler that this node's state has changed, for example to ready or draining.
 */
export const startReporting = Effect.fnUntraced(function* (
  source: NodeReport,
  recipients: Effect.Effect<Recipients>
) {
  const pool = yield* ConnectionPool
  const table = yield* NodeTable
  const clock = yield* Clock.Clock
  const nowMs = () => monotonicMsOf(clock)
  let lastReport: OutgoingReport | undefined

  const sendReport = (connection: ClientConnection, { info, sentTo }: OutgoingReport) =>
    Effect.ignore(
      Effect.tap(connection.sendReport(info), () => Effect.sync(() => sentTo.add(connection)))
    )

  /** Returns one effect for each recipient, without running it. */
  const prepareSends = (send: Send) =>
    Effect.flatMap(recipients, (selection) => {
      if (selection === "all") return prepareSendsToAll(send)
      const connected = Array.from(pool.connected().values())
      return Effect.succeed(connected.filter(({ node }) => selection(node)).map(send))
    })

  /** Covers every connected node, and every other known address, which is dialled first. */
  const prepareSendsToAll = (send: Send) =>
    Effect.map(pool.addresses, (addresses): ReadonlyArray<Effect.Effect<void>> => {
      const connected = pool.connected()
      const isUnconnected = (address: string) => {
        const node = pool.nodeAt(address)
        return node === undefined || !connected.has(node)
      }
      const unconnected = Array.from(addresses).filter(isUnconnected)
      return [
        ...Array.from(connected.values(), send),
        ...unconnected.map((address) => Effect.ignore(Effect.flatMap(pool.connect(address), send)))
      ]
    })

  const broadcast = Effect.fnUntraced(function* (info: UpdateInfo) {
    const report: OutgoingReport = { info, broadcastAtMs: nowMs(), sentTo: new WeakSet() }
    lastReport = report
    yield* table.report(info)
    yield* Effect.all(yield* prepareSends((connection) => sendReport(connection, report)), {
      concurrency: "unbounded",
      discard: true
    })
  })

  /** Sends heartbeats if the last report is still accurate. Returns false if a new report is needed. */
  const tryHeartbeat = Effect.gen(function* () {
    const report = lastReport
    if (report === undefined || nowMs() - report.broadcastAtMs >= resendAfterMs) return false
    const { info, sentTo } = report
    if (!(yield* source.isCurrent(info))) return false
    // This node is in its own table, so record the heartbeat there too.
    const statusUpdate = table.heard(info.node)
    yield* statusUpdate ?? Effect.void
    const sends = yield* prepareSends((connection) =>
      sentTo.has(connection)
        ? Effect.ignore(connection.sendHeartbeat)
        : sendReport(connection, report)
    )
    // Forked, so that a slow node does not delay the others.
    for (const send of sends) yield* Effect.forkChild(send, { startImmediately: true })
    return true
  })

  const context = yield* Layer.build(
    UpdateScheduler.layer({ current: source.current, broadcast, tryHeartbeat })
  )
  const scheduler = Context.get(context, UpdateScheduler)
  const isLargeCloud = () => SubscriptionRef.getUnsafe(table.nodes).size > fullMeshMax
  // Samples the load in the background, so that the scheduler can report a change early.
  yield* Effect.flatMap(source.load, (load) =>
    Effect.andThen(
      // In a large cloud, load changes wait for the regular report, once a second.
      isLargeCloud() ? Effect.void : scheduler.signal({ _tag: "LoadChanged", load }),
      // An idle node samples on the shared timer, which may fire up to 500 ms late.
      (load.inFlight + load.queued > 0 ? Effect.sleep : coarseSleep)(sampleLoadEveryMs)
    )
  ).pipe(Effect.forever({ disableYield: true }), Effect.forkScoped)
  return Effect.flatMap(source.state, (state) => scheduler.signal({ _tag: "StateChanged", state }))
})
