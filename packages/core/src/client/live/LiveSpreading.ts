/**
 * Keeps the groups of a gateway spread over the nodes, also after a failover or a deploy (FA27).
 *
 * A group moves as it does when its node is lost: it keeps its results until the new node, which first waits for all
 * acknowledged writes, has answered all of them (FN7). `client/pure/LiveSpread.ts` says which groups move. A page does not
 * load this file.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import type { NodeView } from "@distri/rpc/nodes/NodeTable"
import type { Group, LiveStream } from "./liveStream.ts"
import type { Pool, Spreader } from "./LiveGroups.ts"
import * as LiveSpread from "../pure/LiveSpread.ts"

/** A node gets groups once it was ready in two rounds in a row. */
const roundMs = 5000
/** The subscriptions that move in one second. */
const stepMax = 50
/** How long a node gets no groups after it has lost some. It doubles while that goes on. */
const [shunMinMs, shunMaxMs] = [60_000, 960_000]

/** The option `spreader` of `LiveGroups.make`. */
export const spreader: Spreader = Effect.fnUntraced(function* (pool) {
  const spreading = new Spreading(pool)
  yield* Effect.forkScoped(Effect.forever(spreading.placeNew))
  yield* Effect.forkScoped(Effect.forever(spreading.round))
  return (group) => spreading.onNew(group)
})

const topicsOf = ({ results }: Group) =>
  Array.from(results.entries, ({ message }) => `${message.query} ${message.payload}`)

const pageOf = (group: Group) => {
  const topics = topicsOf(group)
  const works = Array.from(group.results.entries, ({ message }, at) => topics[at]! + message.user)
  return { group, topics, works }
}

class Spreading {
  readonly #pool: Pool
  readonly #new = new Set<Group>()
  readonly #hasNew = Latch.makeUnsafe(false)
  /** The topics that each stream has had since they were last listed. */
  readonly #topics = new WeakMap<LiveStream, Set<string>>()
  #readyBefore = new Set<string>()
  /** By address, the nodes that have got groups: the stream there, and what follows if it leaves. */
  readonly #targets = new Map<string, { stream?: LiveStream; shunMs: number; untilMs: number }>()

  constructor(pool: Pool) {
    this.#pool = pool
  }

  onNew(group: Group): void {
    if (this.#pool.streams.size < 2) return
    this.#new.add(group)
    this.#hasNew.openUnsafe()
  }

  /** Puts each new group with its family, in the tick in which its subscriptions are gathered and not yet sent. */
  readonly placeNew = Effect.map(Effect.andThen(this.#hasNew.await, Effect.yieldNow), () => {
    const { filledAt, streams } = this.#pool
    this.#hasNew.closeUnsafe()
    for (const group of this.#new) {
      const topics = topicsOf(group)
      const sizeOf = (stream: LiveStream) =>
        stream.size - (stream === group.stream ? topics.length : 0)
      const scoreOf = (stream: LiveStream) => {
        const known = this.#topicsAt(stream)
        return topics.filter((topic) => known.has(topic)).length - sizeOf(stream) / (filledAt + 1)
      }
      const [best] = Array.from(streams.keys())
        .filter(
          (each) =>
            each === group.stream || (each.isServed && each.size + topics.length <= filledAt)
        )
        .map((stream) => ({ stream, score: scoreOf(stream) }))
        .toSorted((a, b) => b.score - a.score)
      this.#new.delete(group)
      if (group.stream === undefined || best === undefined) continue
      for (const topic of topics) this.#topicsAt(best.stream).add(topic)
      this.#move(group, best.stream)
    }
  })

  #topicsAt(stream: LiveStream): Set<string> {
    const known = this.#topics.get(stream)
    if (known !== undefined && known.size <= 2 * stream.size) return known
    const groups = Array.from(stream.groups.values()).filter((group) => !this.#new.has(group))
    const topics = new Set(groups.flatMap(topicsOf))
    this.#topics.set(stream, topics)
    return topics
  }

  #move(group: Group, stream: LiveStream): void {
    if (group.stream === stream) return
    this.#pool.detach(group)
    this.#pool.attach(group, stream)
  }

  readonly round = Effect.gen({ self: this }, function* () {
    const { options, streams } = this.#pool
    yield* Effect.sleep(roundMs * (1 + options.random() / 2))
    if (streams.size === 0) return this.#readyBefore.clear()
    const all = Array.from(streams.keys())
    const loadAt = (address: string | undefined) =>
      all.reduce((sum, stream) => sum + (stream.address === address ? stream.size : 0), 0)
    // `Placement` does not tell which node it has chosen. So such a stream moves as a whole, and can then be counted.
    const unplaced = all.find(({ address, isServed }) => isServed && address === undefined)
    const source =
      unplaced ??
      all.reduce((a, b) => ((loadAt(b.address) - loadAt(a.address) || b.size - a.size) > 0 ? b : a))
    const views = Option.getOrUndefined(yield* Stream.runHead(options.client.nodes))
    const queries = Array.from(source.queries())
    const [target, second] = this.#candidates(Array.from(views?.values() ?? []))
      .filter(({ services }) =>
        queries.every((query) => services.some(({ name }) => name === query))
      )
      .map(({ address }) => ({ address, load: loadAt(address), tie: options.random() }))
      .toSorted((a, b) => a.load - b.load || a.tie - b.tie)
    if (target === undefined || second === undefined || !source.isServed) return
    const excess = LiveSpread.excess(loadAt(source.address), unplaced ? 0 : target.load)
    if (excess === 0 && all.length === 1) return
    const most = unplaced ? source.size : Math.min(excess, this.#pool.filledAt)
    if (most === 0) return
    const families = LiveSpread.choose(Array.from(source.groups.values(), pageOf), most)
    if (families.length === 0) return yield* Effect.sleep("1 minute")
    yield* this.#moveAll(families.flat(), source, target.address)
  })

  /** The nodes that may get groups. One that is cut off from the others looks ready, and only ends its streams. */
  #candidates(views: ReadonlyArray<NodeView>) {
    const nowMs = this.#pool.options.nowMs()
    for (const [address, target] of this.#targets) {
      if (target.stream !== undefined && target.stream.address !== address) {
        delete target.stream
        target.untilMs = nowMs + target.shunMs
        target.shunMs = Math.min(shunMaxMs, 2 * target.shunMs)
      } else if (nowMs > target.untilMs + shunMinMs) this.#targets.delete(address)
    }
    const before = this.#readyBefore
    const ready = views.filter(({ info, status }) => status === "up" && info.state === "ready")
    this.#readyBefore = new Set(ready.map(({ info }) => info.address))
    return ready
      .map(({ info }) => info)
      .filter(({ address }) => before.has(address))
      .filter(({ address }) => nowMs >= (this.#targets.get(address)?.untilMs ?? 0))
  }

  /** Begins with one group, and goes on only while the node answers. */
  #moveAll(pages: ReadonlyArray<{ readonly group: Group }>, source: LiveStream, address: string) {
    const { filledAt, options, streams } = this.#pool
    return Effect.gen({ self: this }, function* () {
      const size = pages.reduce((sum, { group }) => sum + group.results.entries.size, 0)
      const hasRoom = (each: LiveStream) => each.address === address && each.size + size <= filledAt
      const stream = Array.from(streams.keys()).find(hasRoom) ?? this.#pool.make(address)
      const shunMs = this.#targets.get(address)?.shunMs ?? shunMinMs
      const target = { stream, shunMs, untilMs: 0 }
      this.#targets.set(address, target)
      let moved = stepMax
      for (const { group } of pages) {
        if (group.stream !== source) continue
        this.#move(group, stream)
        if ((moved += group.results.entries.size) < stepMax) continue
        moved = 0
        yield* Effect.sleep("1 second")
        if (!stream.isServed || stream.address !== address || !streams.has(stream)) break
      }
      target.untilMs = options.nowMs()
      this.#topics.delete(source)
      this.#topics.delete(stream)
    })
  }
}
