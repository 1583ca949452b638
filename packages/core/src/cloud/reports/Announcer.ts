/**
 * Pushes node reports (`UpdateInfo`) to the clients and nodes that are connected to this node: its
 * subscribers.
 *
 * A new client receives the report of every node. After that, this node sends its own report every 2 seconds,
 * or only a heartbeat (`Alive`) if the report is unchanged. Other nodes do the same on their own connections.
 * If a change to any node affects placement, subscribers immediately receive the reports that they lack,
 * except those of nodes that are down. Such changes include a new node, a new `state`, and a node that is
 * heard from again. Each report carries its age, and subscribers detect failed nodes themselves.
 *
 * An unauthenticated client receives only this node's report, with only the services that it may call. A
 * client without database access receives no collections.
 *
 * A connected node receives a third node's report once, and again only if a field that affects placement
 * (`UpdateInfo.routingKey`) has changed. The leader forwards all reports. In a large cloud, other nodes
 * forward only a few, enough to find the leader or the node that will bootstrap a new cloud.
 *
 * Subscribers are refreshed in groups (buckets) that are due at different times: thousands of sends in one
 * tick would delay requests.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import { memoize } from "effect/Function"
import * as Stream from "effect/Stream"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { fullMeshMax } from "@distri/log/membership/pure/PollTargets"
import { monotonicMsOf } from "@distri/rpc/base/monotonicMs"
import { encodeAlive, encodeNode } from "@distri/rpc/wire/Wire"
import type { Principal } from "@distri/rpc/request/Access"
import { maySeeCollections } from "@distri/database/node/DatabaseServices"
import { coarseSleep } from "@distri/rpc/base/sharedTimer"
import { type Connection, offer } from "@distri/rpc/transport/Transport"
import { NodeTable, type NodeView } from "@distri/rpc/nodes/NodeTable"
import { type NodeId, UpdateInfo } from "@distri/rpc/wire/UpdateInfo"

const refreshMs = 2000
const bucketsMax = 20
/** A bucket is filled to this size before another opens, because each bucket wakes the process. */
const bucketSizeMin = 50
/** This node's report is resent after this long even if unchanged, because load and memory drift slowly. */
const resendAfterMs = 30_000
/** A subscriber that does not read for this long is disconnected. */
const sendTimeout = "30 seconds"

type Views = ReadonlyMap<NodeId, NodeView>

interface Subscriber {
  readonly connection: Connection
  readonly isNode: boolean
  /** Anonymous and not trusted. A cloud without a key trusts its anonymous callers (`isLocal`). */
  readonly isUnauthenticated: boolean
  /** Whether the subscriber may see the list of collections. */
  readonly seesCollections: boolean
  /** The last report sent to this subscriber about each node. */
  readonly sent: Map<NodeId, UpdateInfo>
  /** A send is waiting for the subscriber to read. */
  isBusy: boolean
  /** A report was skipped while `isBusy` was set. */
  hasSkippedReport: boolean
}

/**
 * Starts the announcer in the current scope. Returns a function that sends reports over one connection until
 * it is interrupted. `mayCall`: whether a caller may use a service.
 *
 * @category constructors
 */
export const make = Effect.fnUntraced(function* (
  ownNode: NodeId,
  mayCall: (service: string, caller: Principal) => boolean = () => true
) {
  const { nodes } = yield* NodeTable
  const { updateOwnReport, sendOwnReportOrHeartbeat, sendReports } = yield* makeSender(
    ownNode,
    mayCall
  )
  const fork = yield* FiberSet.makeRuntime()
  const buckets = new Set<Set<Subscriber>>()
  let previousViews: Views = new Map()

  yield* SubscriptionRef.changes(nodes).pipe(
    Stream.runForEach((views) =>
      Effect.sync(() => {
        const hasChanged = hasRoutingChanged(previousViews, views)
        previousViews = views
        if (!hasChanged) return
        updateOwnReport()
        for (const bucket of buckets) for (const subscriber of bucket) sendReports(subscriber)
      })
    ),
    Effect.forkScoped
  )

  /** Opens a bucket with its own timer. It closes at the first refresh that finds it empty. */
  const openBucket = () => {
    const bucket = new Set<Subscriber>()
    const refreshAfter = (ms: number): Effect.Effect<void> =>
      // The shared timer is cheaper, but imprecise: it would make several buckets due at once.
      Effect.flatMap(buckets.size === 1 ? coarseSleep(ms) : Effect.sleep(ms), () => {
        if (bucket.size === 0) return Effect.sync(() => void buckets.delete(bucket))
        updateOwnReport()
        for (const subscriber of bucket) sendOwnReportOrHeartbeat(subscriber)
        return refreshAfter(refreshMs)
      })
    // The offset keeps apart the buckets that open at the same time.
    const offsetMs = (buckets.size * refreshMs) / bucketsMax
    buckets.add(bucket)
    fork(refreshAfter(refreshMs - offsetMs))
    return bucket
  }

  /** The smallest bucket, or a new one if all are full. */
  const chooseBucket = () => {
    const [smallest] = Array.from(buckets).toSorted((one, other) => one.size - other.size)
    const isFull = smallest === undefined || smallest.size >= bucketSizeMin
    return isFull && buckets.size < bucketsMax ? openBucket() : smallest!
  }

  return (connection: Connection, caller: Principal = localCaller): Effect.Effect<never> =>
    Effect.callback(() => {
      const subscriber = {
        connection,
        isNode: caller.identity._tag === "Node",
        isUnauthenticated: caller.identity._tag === "Anonymous" && caller.isLocal !== true,
        seesCollections: maySeeCollections(mayCall, caller),
        sent: new Map<NodeId, UpdateInfo>(),
        isBusy: false,
        hasSkippedReport: false
      }
      const bucket = chooseBucket()
      bucket.add(subscriber)
      updateOwnReport()
      sendReports(subscriber)
      return Effect.sync(() => bucket.delete(subscriber))
    })
})

/** Returns the functions that send a subscriber the reports it lacks, or else a heartbeat. */
const makeSender = Effect.fnUntraced(function* (
  ownNode: NodeId,
  mayCall: (service: string, caller: Principal) => boolean
) {
  const { heardAtMs: lastHeardAtMs, nodes } = yield* NodeTable
  const clock = yield* Clock.Clock
  const nowMs = () => monotonicMsOf(clock)
  const fork = Effect.runForkWith(yield* Effect.context<never>())
  /** The report of this node that subscribers currently receive, and when it was chosen. */
  let ownReport: { readonly info: UpdateInfo; readonly sinceMs: number } | undefined

  const updateOwnReport = () => {
    const info = SubscriptionRef.getUnsafe(nodes).get(ownNode)?.info
    if (info === undefined) return
    const isOutdated =
      ownReport === undefined ||
      nowMs() - ownReport.sinceMs >= resendAfterMs ||
      UpdateInfo.contentKey(ownReport.info) !== UpdateInfo.contentKey(info)
    if (isOutdated) ownReport = { info, sinceMs: nowMs() }
  }

  const redact = makeRedact(mayCall)
  const forNodes = memoize((views: Views) => viewsForNodes(ownNode, views))

  const send = (subscriber: Subscriber, { body, head }: { head: Uint8Array; body: Uint8Array }) => {
    const { connection } = subscriber
    // `offer` is the synchronous fast path of `send`.
    if (offer(connection, head, head.length, body)) return
    subscriber.isBusy = true
    fork(
      sendOrDisconnect(connection, head, body).pipe(
        Effect.andThen(
          Effect.sync(() => {
            subscriber.isBusy = false
            if (subscriber.hasSkippedReport) sendReports(subscriber)
          })
        ),
        Effect.ignore
      )
    )
  }

  /** Returns whether the report was sent or, for a busy subscriber, deferred. */
  const sendReport = (subscriber: Subscriber, { info, status }: NodeView) => {
    const isOwn = info.node === ownNode
    if (subscriber.isUnauthenticated && !isOwn) return false
    // `ownReport` stays the same object until it changes or is due again, so a heartbeat can replace it.
    const unredacted = isOwn && ownReport !== undefined ? ownReport.info : info
    const report = redact(unredacted, subscriber)
    const sent = subscriber.sent.get(report.node)
    if (status === "down" || sent === report) return false
    if (subscriber.isNode && !isOwn && sent !== undefined && hasSameRouting(sent, report))
      return false
    if (subscriber.isBusy) {
      subscriber.hasSkippedReport = true
      return true
    }
    subscriber.sent.set(report.node, report)
    // The view's `heardAtMs` may be older than `lastHeardAtMs`: a heartbeat alone does not update the view.
    const ageMs = Math.max(0, nowMs() - lastHeardAtMs(info.node))
    send(subscriber, encodeNode(report, ageMs))
    return true
  }
  const sendReports = (subscriber: Subscriber) => {
    subscriber.hasSkippedReport = false
    const views = SubscriptionRef.getUnsafe(nodes)
    for (const node of subscriber.sent.keys()) if (!views.has(node)) subscriber.sent.delete(node)
    for (const view of subscriber.isNode ? forNodes(views) : views.values())
      sendReport(subscriber, view)
  }
  const sendOwnReportOrHeartbeat = (subscriber: Subscriber) => {
    const view = SubscriptionRef.getUnsafe(nodes).get(ownNode)
    if (view === undefined || sendReport(subscriber, view)) return
    if (!subscriber.isBusy) send(subscriber, heartbeatFrame)
  }

  return { updateOwnReport, sendOwnReportOrHeartbeat, sendReports }
})

/** Waits for the subscriber to read, and closes its connection after `sendTimeout`. */
const sendOrDisconnect = (connection: Connection, head: Uint8Array, body: Uint8Array) =>
  Effect.timeoutOrElse(connection.send(head, body), {
    duration: sendTimeout,
    orElse: () => connection.close
  })

/**
 * Removes from a report what the subscriber may not see. Memoized, because `sendReport` compares by
 * reference.
 */
const makeRedact = (mayCall: (service: string, caller: Principal) => boolean) => {
  const publicPart = memoize((info: UpdateInfo) =>
    UpdateInfo.redacted(
      info,
      info.services.filter(({ name }) => mayCall(name, unauthenticated))
    )
  )
  const withoutCollections = memoize(UpdateInfo.withoutCollections)
  return (info: UpdateInfo, { isUnauthenticated, seesCollections }: Subscriber) =>
    isUnauthenticated ? publicPart(info) : seesCollections ? info : withoutCollections(info)
}

/**
 * Selects the reports to forward to other nodes. In a cloud of more than `fullMeshMax` nodes, a non-leader
 * forwards only a few: its own, then those of voters and learners, then others in name order.
 */
const viewsForNodes = (ownNode: NodeId, views: Views): ReadonlyArray<NodeView> => {
  const all = Array.from(views.values()).filter(({ status }) => status !== "down")
  if (all.length <= fullMeshMax || views.get(ownNode)?.info.role === "leader") return all
  const rank = ({ info }: NodeView) => (info.node === ownNode ? 0 : info.role === "replica" ? 2 : 1)
  return all
    .toSorted((a, b) => rank(a) - rank(b) || (a.info.node < b.info.node ? -1 : 1))
    .slice(0, fullMeshMax + 1)
}

const unauthenticated: Principal = { identity: { _tag: "Anonymous" } }
const localCaller: Principal = { ...unauthenticated, isLocal: true }

const heartbeatFrame = { head: encodeAlive(), body: new Uint8Array() }

const hasSameRouting = (one: UpdateInfo, other: UpdateInfo) =>
  one === other || UpdateInfo.routingKey(one) === UpdateInfo.routingKey(other)

/** Whether anything has changed that decides where requests may go. */
const hasRoutingChanged = (before: Views, now: Views): boolean => {
  for (const { info, status } of now.values()) {
    const old = before.get(info.node)
    if (old?.status !== status || !hasSameRouting(old.info, info)) return true
  }
  return before.size !== now.size
}
