/**
 * Tells clients what this node knows about the cloud.
 *
 * Each client gets every report once. Then it hears from this node every 2 seconds: its own report, or
 * only that it is alive, when the report would say what the client knows already. Of the others it hears
 * from themselves, once it is connected. What decides where requests may go (a new node, another state
 * or status) is told at once, of all.
 *
 * A client that has shown no key hears of this node only, and of the services that it may call. One that may
 * not use the database hears of no collection.
 *
 * Another node hears of third nodes only when their standing changes. The leader tells it of all; any other
 * node tells it of a few, enough to find the leader or the founder.
 *
 * One timer serves all clients, a part of them at a time: thousands in one turn would hold up requests.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Stream from "effect/Stream"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { meshMax } from "../log/membership/pure/PollTargets.ts"
import { encodeAlive, encodeNode } from "../rpc/Wire.ts"
import type { Principal } from "../rpc/Access.ts"
import { knowsCollections } from "../database/DatabaseServices.ts"
import { pause } from "../sharedTimer.ts"
import type { Connection } from "../transport/Transport.ts"
import { NodeTable, type NodeView } from "../nodes/NodeTable.ts"
import { type NodeId, UpdateInfo } from "../rpc/UpdateInfo.ts"

const parts = 20
/** So each part of the clients is told every 2 seconds. */
const partMs = 100
/** Fewer clients than this have a turn together, since each turn wakes the process. */
const partMin = 50
/** The own report is told anew after this long, whatever it says: load and memory change slowly. */
const repeatAfterMs = 30_000
/** A client that does not read for this long is cut off. */
const tellMax = "30 seconds"

type Views = ReadonlyMap<NodeId, NodeView>

interface Client {
  readonly connection: Connection
  readonly isNode: boolean
  readonly isStranger: boolean
  readonly knowsCollections: boolean
  /** The first release does not know how to hear just that. */
  readonly knowsAlive: boolean
  /** What it was told of each node. */
  readonly told: Map<NodeId, UpdateInfo>
  /** It has not taken the last yet. */
  isBusy: boolean
  /** There was more to tell meanwhile. */
  missedSome: boolean
}

/**
 * Runs with the scope. Returns what a session calls for its connection: it is told until that is
 * interrupted. `mayCall`: see `Server`.
 *
 * @category constructors
 * @since 0.1.0
 */
export const make = Effect.fnUntraced(function* (
  own: NodeId,
  mayCall: (service: string, caller: Principal) => boolean = () => true
) {
  const { nodes } = yield* NodeTable
  const { lookAtSelf, refresh, tellAll } = yield* makeTelling(own, mayCall)
  const clients = Array.from({ length: parts }, () => new Set<Client>())
  let part = 0
  let before: Views = new Map()

  yield* SubscriptionRef.changes(nodes).pipe(
    Stream.runForEach((views) =>
      Effect.sync(() => {
        const isNews = placementDiffers(before, views)
        before = views
        if (!isNews) return
        lookAtSelf()
        for (const some of clients) for (const client of some) tellAll(client)
      })
    ),
    Effect.forkScoped
  )
  yield* Effect.suspend(() => {
    let left = 1
    while (left < parts && clients[(part + left) % parts]!.size === 0) left++
    // All clients are in one part, or there are none.
    const wait = left === parts ? pause : Effect.sleep
    return Effect.map(wait(left * partMs), () => {
      part = (part + left) % parts
      const some = clients[part]!
      if (some.size > 0) lookAtSelf()
      for (const client of some) refresh(client)
    })
  }).pipe(Effect.forever({ disableYield: true }), Effect.forkScoped)

  return (
    connection: Connection,
    protocol: number,
    caller: Principal = localCaller
  ): Effect.Effect<never> =>
    Effect.callback(() => {
      const client = {
        connection,
        isNode: caller.identity._tag === "Node",
        isStranger: caller.identity._tag === "Anonymous" && caller.isLocal !== true,
        knowsCollections: knowsCollections(mayCall, caller),
        knowsAlive: protocol > 1,
        told: new Map<NodeId, UpdateInfo>(),
        isBusy: false,
        missedSome: false
      }
      // The next turn of the present part is a whole round away, or a little less.
      const some = clients.find(({ size }) => size > 0 && size < partMin) ?? clients[part]!
      some.add(client)
      lookAtSelf()
      tellAll(client)
      return Effect.sync(() => some.delete(client))
    })
})

/** What is told to one client, and when it is told no more than that the node is alive. */
const makeTelling = Effect.fnUntraced(function* (
  own: NodeId,
  mayCall: (service: string, caller: Principal) => boolean
) {
  const { heardAtMs: lastHeardAtMs, nodes } = yield* NodeTable
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const fork = Effect.runForkWith(yield* Effect.context<never>())
  /** The own report as clients get it now, and since when. */
  let self: { readonly info: UpdateInfo; readonly sinceMs: number } | undefined

  const lookAtSelf = () => {
    const info = SubscriptionRef.getUnsafe(nodes).get(own)?.info
    if (info === undefined) return
    const isNews =
      self === undefined ||
      nowMs() - self.sinceMs >= repeatAfterMs ||
      UpdateInfo.substance(self.info) !== UpdateInfo.substance(info)
    if (isNews) self = { info, sinceMs: nowMs() }
  }

  const toldOf = makeToldOf(mayCall)
  const forNodes = memoize((views: Views) => toldToNodes(own, views))

  const send = (client: Client, { body, head }: { head: Uint8Array; body: Uint8Array }) => {
    const { connection } = client
    if (connection.offer?.(head, head.length, body) === true) return
    client.isBusy = true
    fork(
      Effect.timeoutOrElse(connection.send(head, body), {
        duration: tellMax,
        orElse: () => connection.close
      }).pipe(
        Effect.andThen(
          Effect.sync(() => {
            client.isBusy = false
            if (client.missedSome) tellAll(client)
          })
        ),
        Effect.ignore
      )
    )
  }

  const tell = (client: Client, { heardAtMs, info, status }: NodeView) => {
    const isOwn = info.node === own
    if (client.isStranger && !isOwn) return false
    const whole = client.knowsAlive && isOwn && self !== undefined ? self.info : info
    const news = toldOf(whole, client)
    const told = client.told.get(news.node)
    if (status === "down" || told === news) return false
    if (client.isNode && !isOwn && told !== undefined && standAlike(told, news)) return false
    if (client.isBusy) return (client.missedSome = true)
    client.told.set(news.node, news)
    send(client, encodeNode(news, Math.max(0, nowMs() - (lastHeardAtMs?.(info.node) ?? heardAtMs))))
    return true
  }
  const tellAll = (client: Client) => {
    client.missedSome = false
    const views = SubscriptionRef.getUnsafe(nodes)
    for (const node of client.told.keys()) if (!views.has(node)) client.told.delete(node)
    for (const view of client.isNode ? forNodes(views) : views.values()) tell(client, view)
  }
  const refresh = (client: Client) => {
    const view = SubscriptionRef.getUnsafe(nodes).get(own)
    if (view === undefined || tell(client, view)) return
    if (client.knowsAlive && !client.isBusy) send(client, alive)
  }

  return { lookAtSelf, refresh, tellAll }
})

/** What a client may hear of a report. Memoized, since `tell` knows a repeat by its identity. */
const makeToldOf = (mayCall: (service: string, caller: Principal) => boolean) => {
  const partOf = memoize((info: UpdateInfo) =>
    UpdateInfo.forStrangers(
      info,
      info.services.filter(({ name }) => mayCall(name, stranger))
    )
  )
  const withoutCollections = memoize(UpdateInfo.withoutCollections)
  return (info: UpdateInfo, { isStranger, knowsCollections }: Client) =>
    isStranger ? partOf(info) : knowsCollections ? info : withoutCollections(info)
}

/** In a large cloud that this node does not lead: itself, the members, and then the first by name. */
const toldToNodes = (own: NodeId, views: Views): ReadonlyArray<NodeView> => {
  const all = Array.from(views.values()).filter(({ status }) => status !== "down")
  if (all.length <= meshMax || views.get(own)?.info.role === "leader") return all
  const rank = ({ info }: NodeView) => (info.node === own ? 0 : info.role === "replica" ? 2 : 1)
  return all
    .toSorted((a, b) => rank(a) - rank(b) || (a.info.node < b.info.node ? -1 : 1))
    .slice(0, meshMax + 1)
}

const stranger: Principal = { identity: { _tag: "Anonymous" } }
const localCaller: Principal = { ...stranger, isLocal: true }

const alive = { head: encodeAlive(), body: new Uint8Array() }

const standAlike = (one: UpdateInfo, other: UpdateInfo) =>
  one === other || UpdateInfo.standing(one) === UpdateInfo.standing(other)

/** Whether anything has changed that decides where requests may go. */
const placementDiffers = (before: Views, now: Views): boolean => {
  for (const { info, status } of now.values()) {
    const old = before.get(info.node)
    if (old?.status !== status || !standAlike(old.info, info)) return true
  }
  return before.size !== now.size
}
