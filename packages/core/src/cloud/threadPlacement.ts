/**
 * Places the calls that a node's handlers, jobs and gateway make to threaded services (TH12). Their client prefers its
 * own node whatever its load, which suits short handlers. A threaded call stays only if a thread is free there, and
 * otherwise goes to the node with the fewest calls per thread.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { memoize } from "effect/Function"
import * as Scope from "effect/Scope"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { monotonicMsOf } from "@distri/rpc/base/monotonicMs"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { NodeTable, type NodeView } from "@distri/rpc/nodes/NodeTable"
import type { Placement, Ticket } from "@distri/rpc/nodes/Placement"
import type { SharedSlots } from "@distri/rpc/admission/pure/AdmissionState"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"
import { LoadTracker } from "@distri/rpc/threads/loadTracker"
import { usageOf } from "@distri/rpc/threads/NodeThreads"
import * as ThreadLoads from "@distri/rpc/threads/pure/ThreadLoads"
import { hasThreads, ThreadStats } from "@distri/rpc/threads/ThreadStats"
import { callNode } from "@distri/features/node/NodeCall"

type Views = ReadonlyMap<NodeId, NodeView>
type Service = Placement["Service"]

/** How long a call waits for the other nodes to report their threads. */
const askWait = "100 millis"

/** `context` is that in which the client is built. */
export const withThreads =
  (own: NodeId, slotsByService: ReadonlyMap<string, SharedSlots>) =>
  (fallback: Service, context: Context.Context<never>): Service => {
    const { nodes } = Context.getUnsafe(context, NodeTable)
    const pickers = new Map<string, Picker>()
    const remoteServices = memoize((views: Views) => onlyOnThreadedNodes(own, views))
    const mayBeThreaded = (service: string) =>
      slotsByService.has(service) || remoteServices(SubscriptionRef.getUnsafe(nodes)).has(service)
    const pickerOf = (service: string) => {
      if (!pickers.has(service))
        pickers.set(service, makePicker(own, service, slotsByService.get(service), context))
      return pickers.get(service)!
    }
    return {
      pickNow: (service, candidates, nowMs) =>
        mayBeThreaded(service) ? undefined : fallback.pickNow?.(service, candidates, nowMs),
      pick: (service, options) =>
        mayBeThreaded(service)
          ? Effect.flatMap(pickerOf(service)(options.exclude), (ticket) =>
              ticket === undefined ? fallback.pick(service, options) : Effect.succeed(ticket)
            )
          : fallback.pick(service, options)
    }
  }

/** The services that `own` lacks, and that a node with threads offers. */
const onlyOnThreadedNodes = (own: NodeId, views: Views): ReadonlySet<string> => {
  const names = new Set<string>()
  for (const { info } of views.values())
    if (hasThreads(info)) for (const { name } of info.services) names.add(name)
  if (names.size > 0) for (const { name } of views.get(own)?.info.services ?? []) names.delete(name)
  return names
}

type Picker = (exclude?: ReadonlySet<NodeId>) => Effect.Effect<Ticket | undefined>

const makePicker = (
  own: NodeId,
  service: string,
  slots: SharedSlots | undefined,
  context: Context.Context<never>
): Picker => {
  const pool = Context.getUnsafe(context, ConnectionPool)
  const { nodes } = Context.getUnsafe(context, NodeTable)
  const clock = Context.get(context, Clock.Clock)
  const nowMs = () => monotonicMsOf(clock)
  const local = ThreadLoads.make(own, "")
  const tracker = new LoadTracker({
    service,
    ask: ({ node }) => callNode(pool.connectToNode(node))(ThreadStats, undefined),
    fork: (ask) =>
      Fiber.runIn(Effect.runForkWith(context)(ask), Context.getUnsafe(context, Scope.Scope))
  })
  const measureLocal = () => {
    local.ownPeak = local.own
    const isReady = SubscriptionRef.getUnsafe(nodes).get(own)?.info.state === "ready"
    ThreadLoads.recordStats(local, service, slots && isReady ? [usageOf(slots)] : [])
    return local
  }
  return (exclude) => {
    const isEligible = ({ node }: ThreadLoads.NodeLoad) =>
      !exclude?.has(node) && pool.connected().has(node)
    return Effect.suspend(() => {
      if (isEligible(local) && ThreadLoads.hasFreeThread(measureLocal()))
        return Effect.succeed(ticketAt(local))
      const others = Array.from(SubscriptionRef.getUnsafe(nodes).values()).filter(
        ({ info, status }) => info.node !== own && status === "up"
      )
      return Fiber.awaitAll(tracker.refresh(others, nowMs())).pipe(
        Effect.timeoutOption(askWait),
        Effect.map(() => {
          const load = ThreadLoads.leastLoaded(
            [measureLocal(), ...tracker.loads],
            nowMs(),
            isEligible
          )
          return load && ticketAt(load)
        })
      )
    })
  }
}

const ticketAt = (load: ThreadLoads.NodeLoad): Ticket => {
  ThreadLoads.recordStart(load)
  let isDone = false
  return {
    node: load.node,
    done: () => {
      if (!isDone) load.own--
      isDone = true
    }
  }
}
