/**
 * One stream of live queries to a node (`functions/protocol/LiveService.ts`), with the groups that it carries.
 *
 * It opens again, on any node, for as long as it has a group. It moves if another node has a query or the
 * room that this one lacks, and repeats the subscriptions that the node has refused.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import {
  type Frame,
  LiveService,
  type Outcome,
  type Request,
  streamSubscriptionsMax,
  type Subscribe,
  type Update
} from "@distri/functions/protocol/LiveService"
import * as TextPatch from "@distri/functions/protocol/TextPatch"
import type { NodeView } from "@distri/rpc/nodes/NodeTable"
import { CurrentHeaders } from "@distri/rpc/request/Claims"
import { ServiceNotFound } from "@distri/rpc/request/RpcError"
import type { Address } from "@distri/rpc/transport/Address"
import type { StreamError } from "@distri/rpc/calls/CallError"
import type { Entry, LiveGroup } from "../pure/LiveGroup.ts"
import * as LiveNode from "../pure/LiveNode.ts"
import type { OutageLog } from "../protocol/outages.ts"
import type { ClientMembers } from "../protocol/ClientMembers.ts"

export type Message = Omit<Subscribe, "group" | "id">

export interface Subscription extends Entry {
  readonly group: Group
  readonly message: Message
  readonly startMs: number
  /** Its number on the stream. */
  id: number
  /** How often in a row a node has refused it. */
  refusals: number
  /** The text of its last outcome, to which a patch applies. */
  received?: string
}

export interface Group {
  readonly results: LiveGroup<Subscription>
  /** Shows the results that may be shown. It runs the subscribers' code. */
  readonly release: () => void
  /** Absent while the group is empty. */
  stream: LiveStream | undefined
  /** Its number on the stream. */
  id: number
}

export interface Options {
  readonly client: Pick<ClientMembers, "nodes" | "stream">
  /** Connects to one more node, if the client has an address that it has not used. */
  readonly discover: Effect.Effect<unknown>
  readonly logIfLong: OutageLog
  readonly nowMs: () => number
  readonly random: () => number
  /** How many streams are at this address. Without it, `Placement` chooses the first node. */
  readonly streamsAt: ((address: string) => number) | undefined
}

/** A subscription without a first result reports the stream's error after this long. Others wait forever. */
const firstResultMs = 20_000
/** No other node would answer differently, so every subscription reports these at once. */
const finalTags: ReadonlySet<string> = new Set([
  "ServiceNotFound",
  "NotAuthorized",
  "VersionMismatch"
])
/** A character takes up to three bytes, and a request at most 1 MiB. */
const requestMaxLength = 128 * 1024
/** Below the idle timeout of a stream. */
const keepAliveMs = 10_000
const refusedWaitMaxMs = 10_000

/** Ends a stream, to open the next one at `address`. */
interface Move {
  readonly _tag: "Move"
  readonly address: string
}

export class LiveStream {
  /** The node that was chosen for it, unless `Placement` has chosen. */
  address: string | undefined
  readonly #options: Options
  readonly groups = new Map<number, Group>()
  readonly #subscriptions = new Map<number, Subscription>()
  /** Never reused, so that a late frame cannot reach a group that has left and come back. */
  #lastId = 0
  readonly #toSubscribe = new Set<Subscription>()
  #toUnsubscribe: Array<number> = []
  readonly #toSync = new Set<Group>()
  readonly #hasRequest = Latch.makeUnsafe(false)
  #sentAtMs = 0
  /** When each refused subscription is sent again. */
  readonly #refused = new Map<Subscription, number>()
  /** The queries that the present node lacks. */
  readonly #missing = new Set<string>()
  /** The subscriptions for which the present node has no room. */
  readonly #noRoom = new Set<Subscription>()
  /** Frames that the next one continues. */
  #partial: Array<Frame> = []
  #failures = 0
  readonly #setbacks = new LiveNode.Setbacks()
  /** One is open while the present stream has had a frame, the other while it has not. */
  readonly #isServed = Latch.makeUnsafe(false)
  readonly #isUnserved = Latch.makeUnsafe(true)

  constructor(options: Options, address?: string) {
    this.#options = options
    this.address = address
  }

  get isServed(): boolean {
    return this.#isServed.isOpen()
  }

  get size(): number {
    return this.#subscriptions.size
  }

  attach(group: Group): void {
    group.id = ++this.#lastId
    this.groups.set(group.id, group)
    group.results.restart()
    for (const subscription of group.results.entries) this.subscribe(subscription)
  }

  detach(group: Group): void {
    for (const subscription of group.results.entries) this.unsubscribe(subscription)
    this.groups.delete(group.id)
    this.#toSync.delete(group)
  }

  subscribe(subscription: Subscription): void {
    subscription.id = ++this.#lastId
    this.#subscriptions.set(subscription.id, subscription)
    this.#toSubscribe.add(subscription)
    this.#hasRequest.openUnsafe()
  }

  unsubscribe(subscription: Subscription): void {
    this.#subscriptions.delete(subscription.id)
    this.#refused.delete(subscription)
    this.#noRoom.delete(subscription)
    if (this.#toSubscribe.delete(subscription)) return
    this.#toUnsubscribe.push(subscription.id)
    this.#hasRequest.openUnsafe()
  }

  sync(group: Group): void {
    this.#toSync.add(group)
    this.#hasRequest.openUnsafe()
  }

  /** Runs until it is interrupted. */
  readonly run: Effect.Effect<never> = Effect.gen({ self: this }, function* () {
    const { logIfLong, nowMs, random, streamsAt } = this.#options
    const connect = Effect.suspend(() => this.#connect())
    yield* Effect.forkChild(Effect.forever(Effect.delay(this.#tick, "1 second")))
    const logOutage = Effect.andThen(this.#isUnserved.await, logIfLong(this.#isServed.await))
    yield* Effect.forkChild(Effect.forever(logOutage))
    if (streamsAt !== undefined) this.address ??= (yield* this.#choose(this.#ifUp))?.address
    for (;;) {
      const end = yield* connect
      this.#isServed.closeUnsafe()
      this.#isUnserved.openUnsafe()
      if (end?._tag !== "Move" && end !== undefined) this.#report(end)
      if (this.address !== undefined && end?._tag !== "Move" && end?._tag !== "StreamBroken")
        this.#setbacks.record(this.address, /* held */ 0, nowMs())
      // With jitter, because all clients of a lost node arrive at once.
      yield* Effect.sleep(Math.min(2000, 50 * 2 ** this.#failures++) * (0.5 + random()))
      this.address = undefined
      if (end?._tag === "Move") this.address = end.address
      else if (end?._tag === "StreamBroken" && end.reason !== "Lost")
        this.address = yield* this.#leave(end.node)
      else if (end?._tag === "StreamBroken" && streamsAt !== undefined)
        this.address = (yield* this.#choose(this.#ifUp))?.address
    }
  })

  /** A node that is cut off from the others looks healthy to its clients (FN10), and so may the next. */
  #leave(name: string) {
    const { discover, nowMs } = this.#options
    const next = this.#choose((node) => {
      const { address, node: each } = node.info
      if (each !== name) return preferUp(node) + large * this.#setbacks.recency(address, nowMs())
      this.#setbacks.record(address, /* held */ Infinity, nowMs())
      return Infinity
    })
    return Effect.gen({ self: this }, function* () {
      const known = (yield* next)?.address
      if (known !== undefined && this.#setbacks.recency(known, nowMs()) === 0) return known
      // The node may have been cut off for so long that it has not told the client of the others.
      yield* Effect.timeoutOption(discover, "2 seconds")
      return (yield* next)?.address
    })
  }

  readonly #ifUp = ({ info, status }: NodeView) =>
    status === "up" && this.#roomAt(info.address) > 0 ? 0 : Infinity

  #roomAt(address: string): number {
    return this.#setbacks.room(address, this.#options.nowMs())
  }

  /** Opens the stream, and returns why it has ended. */
  #connect() {
    this.#toUnsubscribe = []
    this.#partial = []
    for (const pending of [
      this.#toSubscribe,
      this.#toSync,
      this.#refused,
      this.#missing,
      this.#noRoom
    ])
      pending.clear()
    for (const { results } of this.groups.values()) results.restart()
    for (const subscription of this.#subscriptions.values()) this.#toSubscribe.add(subscription)
    this.#hasRequest.openUnsafe()
    // The yield gathers the subscriptions of one tick.
    const nextRequest = this.#hasRequest.await.pipe(
      Effect.andThen(Effect.yieldNow),
      Effect.map(() => this.#takeRequest())
    )
    const options = this.address === undefined ? {} : { node: this.address as Address }
    return this.#options.client
      .stream(LiveService, Stream.fromEffectRepeat(nextRequest), options)
      .pipe(
        Stream.runForEach((frame) => this.#onFrame(frame)),
        announcePatches,
        Effect.match({ onFailure: (end) => end, onSuccess: () => undefined }),
        Effect.catchDefect((defect) =>
          Effect.as(Effect.logError("the stream of live queries failed", defect), undefined)
        )
      )
  }

  #takeRequest(): Request {
    const subscribe: Array<Subscribe> = []
    let length = 0
    for (const subscription of this.#toSubscribe) {
      if (length > requestMaxLength) break
      const { answer, group, id, message } = subscription
      // Only the first answer belongs to the subscriber's trace.
      const traceparent = answer === undefined ? message.traceparent : undefined
      subscribe.push({ ...message, id, group: group.id, traceparent })
      length += JSON.stringify(message).length
      this.#toSubscribe.delete(subscription)
    }
    if (this.#toSubscribe.size === 0) this.#hasRequest.closeUnsafe()
    const sync = Array.from(this.#toSync, ({ id, results }) => ({
      group: id,
      token: results.lastToken
    }))
    this.#toSync.clear()
    this.#sentAtMs = this.#options.nowMs()
    return { unsubscribe: this.#toUnsubscribe.splice(0), subscribe, sync }
  }

  #onFrame(frame: Frame): Effect.Effect<void, Move> {
    this.#partial.push(frame)
    if (frame.more) return Effect.void
    const frames = this.#partial.splice(0)
    const apply = Effect.sync(() => this.#apply(frames))
    return this.#recordLacks(frames) ? Effect.andThen(this.#moveIfBetter, apply) : apply
  }

  /** Returns whether the node lacks a query that these frames answer, or the room for one. */
  #recordLacks(frames: ReadonlyArray<Frame>): boolean {
    let lacks = false
    for (const { ids, outcome } of frames.flatMap(({ updates }) => updates)) {
      const isMissing = isRefusal(outcome, "ServiceNotFound")
      const isFull = isRefusal(outcome, "Overloaded") && this.size <= streamSubscriptionsMax
      for (const id of ids) {
        const subscription = this.#subscriptions.get(id)
        if (subscription === undefined) continue
        if (isMissing) this.#missing.add(subscription.message.query)
        if (isFull) this.#noRoom.add(subscription)
        else this.#noRoom.delete(subscription)
        lacks ||= isMissing || isFull
      }
    }
    return lacks
  }

  /** Moves to a node with more of the queries, or with as many and perhaps more room (FN16). */
  readonly #moveIfBetter = Effect.gen({ self: this }, function* () {
    const isFull = this.#noRoom.size > 0
    const held = isFull ? this.size - this.#noRoom.size : 0
    if (isFull && this.address !== undefined)
      this.#setbacks.record(this.address, held, this.#options.nowMs())
    const best = yield* this.#choose((node) => {
      const { address } = node.info
      if (address === this.address) return isFull ? Infinity : -large
      return this.#roomAt(address) > held ? preferUp(node) : Infinity
    })
    if (best === undefined || best.address === this.address) return
    const offered = [...this.queries()].filter((query) => !this.#missing.has(query)).length
    if (best.offered > offered || (isFull && best.offered === offered))
      return yield* Effect.fail<Move>({ _tag: "Move", address: best.address })
  })

  #apply(frames: ReadonlyArray<Frame>): void {
    this.#failures = 0
    this.#isUnserved.closeUnsafe()
    this.#isServed.openUnsafe()
    const touched = new Set<Group>()
    for (const { synced, updates, version } of frames) {
      for (const update of updates) this.#receive(update, version, touched)
      for (const { group: id, token } of synced) {
        const group = this.groups.get(id)
        group?.results.acknowledge(token)
        if (group !== undefined) touched.add(group)
      }
    }
    for (const group of touched) group.release()
  }

  #receive({ ids, outcome: sent }: Update, version: number, touched: Set<Group>): void {
    // Subscriptions that share a patch also share its previous result.
    let outcome = TextPatch.isPatch(sent.json) ? undefined : sent
    for (const id of ids) {
      const subscription = this.#subscriptions.get(id)
      if (subscription === undefined) continue
      outcome ??= { ...sent, json: TextPatch.apply(subscription.received!, sent.json) }
      subscription.received = outcome.json
      if (outcome.ended) this.#repeatLater(subscription)
      else subscription.refusals = 0
      subscription.group.results.receive(subscription, outcome, version)
      touched.add(subscription.group)
    }
  }

  #repeatLater(subscription: Subscription): void {
    const { nowMs, random } = this.#options
    const waitMs = Math.min(refusedWaitMaxMs, 1000 * 2 ** subscription.refusals++)
    this.#refused.set(subscription, nowMs() + waitMs * (0.5 + random() / 2))
  }

  readonly #tick = Effect.sync(() => {
    const now = this.#options.nowMs()
    for (const [subscription, atMs] of this.#refused) {
      if (atMs > now) continue
      this.#refused.delete(subscription)
      this.#toSubscribe.add(subscription)
    }
    if (this.#toSubscribe.size > 0 || now - this.#sentAtMs >= keepAliveMs)
      this.#hasRequest.openUnsafe()
  })

  #report(cause: StreamError): void {
    const overdueMs = this.#options.nowMs() - firstResultMs
    const touched = new Set<Group>()
    for (const subscription of this.#subscriptions.values()) {
      const { answer, group, message, startMs } = subscription
      if (!finalTags.has(cause._tag) && (answer !== undefined || startMs > overdueMs)) continue
      // No node has any query. The caller knows its own by name, and not the service that carries them.
      const error =
        cause._tag === "ServiceNotFound"
          ? new ServiceNotFound({ service: message.query, offered: cause.offered })
          : cause
      group.results.fail(subscription, error)
      touched.add(group)
    }
    for (const group of touched) group.release()
  }

  queries(): Set<string> {
    return new Set(Array.from(this.#subscriptions.values(), ({ message }) => message.query))
  }

  #choose(penaltyOf: (node: NodeView) => number) {
    const { client, random, streamsAt } = this.#options
    return Effect.map(Stream.runHead(client.nodes), (nodes) =>
      LiveNode.choose(Option.getOrUndefined(nodes)?.values() ?? [], {
        service: LiveService._tag,
        queries: this.queries(),
        costOf: (node) => penaltyOf(node) + (streamsAt?.(node.info.address) ?? 0) + random()
      })
    )
  }
}

const announcePatches = <A, E>(call: Effect.Effect<A, E>) =>
  Effect.flatMap(Effect.serviceOption(CurrentHeaders), (headers) =>
    Effect.provideService(call, CurrentHeaders, {
      ...Option.getOrUndefined(headers),
      [TextPatch.header]: "1"
    })
  )

/** More than any number of streams. */
const large = 1e6

/** To a client, a node that it has no connection to soon looks down, whether it is or not. */
const preferUp = ({ status }: NodeView) => (status === "up" ? 0 : large)

const isRefusal = ({ ended, json, kind }: Outcome, tag: string) =>
  ended && kind === "refused" && json.includes(`"_tag":"${tag}"`)
