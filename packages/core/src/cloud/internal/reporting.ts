/**
 * Tells the other nodes about this one: its report, or only that the last one still holds.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { ConnectionPool } from "../../nodes/ConnectionPool.ts"
import { meshMax } from "../../log/membership/pure/PollTargets.ts"
import type { ClientConnection } from "../../rpc/ClientConnection.ts"
import { pause } from "../../sharedTimer.ts"
import type { NodeReport } from "../NodeReport.ts"
import { NodeTable } from "../../nodes/NodeTable.ts"
import type { UpdateInfo } from "../../rpc/UpdateInfo.ts"
import { UpdateScheduler } from "../UpdateScheduler.ts"
import type { Audience } from "./roster.ts"

/** A report is told anew after this long, whatever it says. */
const repeatAfterMs = 10_000
const lookAtLoadEveryMs = 250

type Say = (to: ClientConnection) => Effect.Effect<void>

/** Reports this node to its audience from now on. Returns what tells its state at once. */
export const startReporting = Effect.fnUntraced(function* (
  report: NodeReport,
  audience: Effect.Effect<Audience>
) {
  const links = yield* ConnectionPool
  const table = yield* NodeTable
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  /** The last report, and the connections that it went over. */
  let last: { readonly info: UpdateInfo; readonly atMs: number } | undefined
  let told = new WeakSet<ClientConnection>()

  const tell = (to: ClientConnection, info: UpdateInfo) =>
    Effect.ignore(Effect.tap(to.tell(info), () => Effect.sync(() => told.add(to))))

  const forAudience = (say: Say) =>
    Effect.flatMap(audience, (hears) => {
      if (hears === "all") return forAll(say)
      const connected = Array.from(links.connected().values())
      return Effect.succeed(connected.filter(({ node }) => hears(node)).map(say))
    })

  /** Each node that is connected once, and each address where another one may be. */
  const forAll = (say: Say) =>
    Effect.map(links.addresses, (addresses): ReadonlyArray<Effect.Effect<void>> => {
      const connected = links.connected()
      const isElsewhere = (address: string) => {
        const node = links.nodeAt(address)
        return node === undefined || !connected.has(node)
      }
      const dialled = Array.from(addresses).filter(isElsewhere)
      return [
        ...Array.from(connected.values(), say),
        ...dialled.map((address) => Effect.ignore(Effect.flatMap(links.to(address), say)))
      ]
    })

  const broadcast = Effect.fnUntraced(function* (info: UpdateInfo) {
    last = { info, atMs: nowMs() }
    told = new WeakSet()
    yield* table.report(info)
    yield* Effect.all(yield* forAudience((to) => tell(to, info)), {
      concurrency: "unbounded",
      discard: true
    })
  })

  const confirm = Effect.gen(function* () {
    if (last === undefined || nowMs() - last.atMs >= repeatAfterMs) return false
    const { info } = last
    // The first release takes only whole reports as a sign of life.
    for (const { protocol } of links.connected().values()) if (protocol === 1) return false
    if (!(yield* report.holds(info))) return false
    yield* table.heard?.(info.node) ?? Effect.void
    const words = yield* forAudience((to) =>
      told.has(to) ? Effect.ignore(to.alive) : tell(to, info)
    )
    // A slow node does not delay the others.
    for (const word of words) yield* Effect.forkChild(word, { startImmediately: true })
    return true
  })

  const context = yield* Layer.build(
    UpdateScheduler.layer({ current: report.current, broadcast, confirm })
  )
  const scheduler = Context.get(context, UpdateScheduler)
  const isLarge = () => SubscriptionRef.getUnsafe(table.nodes).size > meshMax
  yield* Effect.flatMap(report.load, (load) =>
    Effect.andThen(
      // In a large cloud the load goes along with the report of each second.
      isLarge() ? Effect.void : scheduler.signal({ _tag: "LoadChanged", load }),
      // That a node is no longer idle may show a little later.
      (load.inFlight + load.queued > 0 ? Effect.sleep : pause)(lookAtLoadEveryMs)
    )
  ).pipe(Effect.forever({ disableYield: true }), Effect.forkScoped)
  return Effect.flatMap(report.state, (state) => scheduler.signal({ _tag: "StateChanged", state }))
})
