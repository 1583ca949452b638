/** Tests watch events and resumption on random histories. */
import { assert, describe, it } from "@effect/vitest"
import * as fc from "fast-check"
import type { Stored } from "../../src/state/State.ts"
import * as Tree from "../../src/tree/Tree.ts"
import type { LogIndex } from "../../src/value/LogIndex.ts"
import { ChangeRing, type RingLimits } from "../../src/watch/ChangeRing.ts"
import * as WatchPosition from "../../src/watch/WatchPosition.ts"
import * as WatchFilter from "../../src/watch/WatchFilter.ts"
import { entries, number, play, type Moment, type Step } from "./history.ts"

const numRuns = Number(process.env["RUNS"] ?? 300)

/** Some nodes have small rings. Every document counts as 10 bytes, before and after. */
const ringLimits: fc.Arbitrary<RingLimits> = fc.oneof(
  fc.constant({ changesMax: 100_000, bytesMax: 1_000_000 }),
  fc.record({
    changesMax: fc.integer({ min: 0, max: 20 }),
    bytesMax: fc.integer({ min: 0, max: 200 })
  })
)

const lookLimits: fc.Arbitrary<WatchFilter.ReadLimits> = fc.oneof(
  fc.constant(WatchFilter.defaultLimits),
  fc.record({
    changesMax: fc.integer({ min: 1, max: 5 }),
    seenMax: fc.integer({ min: 1, max: 3 }),
    bytesMax: fc.integer({ min: 1, max: 40 })
  })
)

const range = fc
  .tuple(fc.integer({ min: 0, max: 9 }), fc.integer({ min: 0, max: 9 }))
  .map(([from, span]) => ({ from, to: from + span }))
type Range = typeof range extends fc.Arbitrary<infer A> ? A : never

const matching =
  ({ from, to }: Range): WatchFilter.Watcher["matches"] =>
  ({ n }) =>
    (n as number) >= from && (n as number) <= to

/** A node, with its applied index and its ring. */
class Node {
  at = 0
  readonly ring: ChangeRing
  readonly moments: ReadonlyArray<Moment>

  constructor(moments: ReadonlyArray<Moment>, limits?: RingLimits) {
    this.moments = moments
    this.ring = new ChangeRing(limits)
  }

  get moment(): Moment {
    return this.moments[this.at]!
  }

  /** Applies up to `count` entries. */
  apply(count: number): this {
    const to = Math.min(this.at + count, this.moments.length - 1)
    for (const { changes, index } of this.moments.slice(this.at + 1, to + 1))
      if (changes.length > 0) this.ring.push(index, changes)
    this.at = to
    return this
  }

  /** Installs a snapshot that is `count` entries ahead. */
  jump(count: number): void {
    this.at = Math.min(this.at + count, this.moments.length - 1)
    this.ring.reset(this.at as LogIndex)
  }
}

const all = (moments: ReadonlyArray<Moment>, limits?: RingLimits) =>
  new Node(moments, limits).apply(Infinity)

/** What is in the watched set after `moment`, by id. */
const setAt = ({ documents }: Moment, { collection, matches }: WatchFilter.Watcher) =>
  new Map(
    Array.from(documents.get(collection) ?? []).filter(([, { document }]) => matches(document))
  )

/** A consumer that maintains the watched set from events. */
class Rebuilt {
  readonly watcher: WatchFilter.Watcher
  place: WatchPosition.WatchPosition
  readonly set: Map<string, Stored>

  constructor(watcher: WatchFilter.Watcher, moment: Moment) {
    this.watcher = watcher
    this.place = WatchPosition.after(moment.index)
    this.set = setAt(moment, watcher)
  }

  /** Checks each event against the set, so that a duplicate or missing event fails at once. */
  take({ change, kind, next }: WatchFilter.WatchEvent): void {
    assert.isFalse(WatchPosition.isBefore(change, this.place), "it was seen before")
    assert.isTrue(WatchPosition.isBefore(change, next), "tokens grow")
    assert.strictEqual(kind === "entered", !this.set.has(change.id))
    if (kind === "entered") assert.notStrictEqual(change.kind, "deleted")
    else assert.strictEqual(this.set.get(change.id), change.before)
    if (kind === "left") this.set.delete(change.id)
    else this.set.set(change.id, change.after!)
    this.place = next
  }
}

const collectionOf = ({ state }: Moment, name: string) => Tree.get(state.collections, name)

/** Reads all events of `watcher` from `place` on, until `read` has no more. */
const seenFrom = (
  node: Node,
  watcher: WatchFilter.Watcher,
  place: WatchPosition.WatchPosition,
  limits?: WatchFilter.ReadLimits
) => {
  const seen: Array<WatchFilter.WatchEvent> = []
  for (;;) {
    const looked = WatchFilter.read(node.ring, node.moment.state, watcher, place, limits)
    if (looked._tag !== "Forgotten") seen.push(...looked.seen)
    if (looked._tag !== "Seen") return { end: looked._tag as "Dropped" | "Forgotten" | "Now", seen }
    if (looked.done) return { end: "Now" as const, seen }
    assert.isTrue(WatchPosition.isBefore(place, looked.next), "a look goes on")
    place = looked.next
  }
}

/** Each collection of each moment of the history: where a watch may begin. */
const beginnings = (moments: ReadonlyArray<Moment>, matches: WatchFilter.Watcher["matches"]) =>
  moments.flatMap((moment) =>
    ["a", "b"].flatMap((collection) => {
      const found = collectionOf(moment, collection)
      return found === undefined
        ? []
        : [{ moment, watcher: { collection, uid: found.uid, matches } }]
    })
  )

const put = (collection: string, id: string, n = 1): Step => ({ _tag: "Put", collection, id, n })

describe("WatchFilter", () => {
  it("[ST16] replaying the events after a position yields the current set, on nodes that evict, restart and lag", () => {
    const act = fc.record({
      node: fc.nat({ max: 2 }),
      what: fc.constantFrom("apply", "apply", "look", "look", "look", "jump"),
      count: fc.integer({ min: 1, max: 8 }),
      limits: lookLimits
    })
    const rings = fc.tuple(ringLimits, ringLimits, ringLimits)
    const acts = fc.array(act, { minLength: 20, maxLength: 120 })
    fc.assert(
      fc.property(entries, rings, range, acts, (log, limits, range, acts) => {
        const moments = play(log)
        const nodes = limits.map((limit) => new Node(moments, limit))
        const matches = matching(range)
        let rebuilt: Rebuilt | undefined
        for (const { count, limits, node: at, what } of acts) {
          const node = nodes[at]!
          if (what === "apply") node.apply(count)
          if (what === "jump") node.jump(count)
          if (what !== "look") continue
          const { moment } = node
          if (rebuilt === undefined) {
            const [name] = ["a", "b"].filter((name) => collectionOf(moment, name) !== undefined)
            if (name === undefined) continue
            const { uid } = collectionOf(moment, name)!
            rebuilt = new Rebuilt({ collection: name, uid, matches }, moment)
          }
          const { place, watcher } = rebuilt
          // Let a lagging node catch up before reading from it.
          if (moment.index < place.index - 1) continue
          const looked = WatchFilter.read(node.ring, moment.state, watcher, place, limits)
          const current = collectionOf(moment, watcher.collection)
          const alive = current?.uid === watcher.uid
          if (looked._tag === "Forgotten") {
            assert.isTrue(alive && current.version >= place.index, "something was forgotten")
            assert.isTrue(WatchPosition.isBefore(place, node.ring.oldest))
            rebuilt = undefined
            continue
          }
          for (const seen of looked.seen) rebuilt.take(seen)
          if (looked._tag === "Dropped") {
            assert.isFalse(alive)
            rebuilt = undefined
            continue
          }
          assert.isFalse(WatchPosition.isBefore(looked.next, rebuilt.place))
          rebuilt.place = looked.next
          // A node that has not applied the entry at the watch position has an older set.
          if (!looked.done || WatchPosition.isBefore(WatchPosition.after(moment.index), place))
            continue
          assert.isTrue(alive)
          assert.deepStrictEqual(rebuilt.set, setAt(moment, watcher))
        }
      }),
      { numRuns }
    )
  })

  it(
    "[ST16] every node returns the same events and tokens, and each token resumes with the rest",
    { tags: "long" },
    () => {
      fc.assert(
        fc.property(entries, ringLimits, lookLimits, range, (log, ring, limits, range) => {
          const moments = play(log)
          const remembers = all(moments)
          const forgets = all(moments, ring)
          for (const { moment, watcher } of beginnings(moments, matching(range))) {
            const start = WatchPosition.after(moment.index)
            const { end, seen } = seenFrom(remembers, watcher, start)
            const places = [start, ...seen.map(({ next }) => next)]
            for (const [nth, place] of places.entries()) {
              const expected = { end, seen: seen.slice(nth) }
              assert.deepStrictEqual(seenFrom(remembers, watcher, place, limits), expected)
              const other = seenFrom(forgets, watcher, place, limits)
              // The last changes of a dropped collection may have been evicted. The watch still ends.
              if (other.end === "Dropped" && WatchPosition.isBefore(place, forgets.ring.oldest))
                assert.deepStrictEqual(other, { end, seen: [] })
              else if (other.end !== "Forgotten") assert.deepStrictEqual(other, expected)
              else assert.isTrue(WatchPosition.isBefore(place, forgets.ring.oldest))
            }
          }
        }),
        { numRuns: Math.ceil(numRuns / 3) }
      )
    }
  )

  it("[ST16] reports each change once, with the kind that follows from the documents before and after", () => {
    fc.assert(
      fc.property(entries, range, (log, range) => {
        const moments = play(log)
        const matches = matching(range)
        const inRange = (stored: Stored | undefined) =>
          stored !== undefined && number(stored) >= range.from && number(stored) <= range.to
        for (const { moment, watcher } of beginnings(moments, matches)) {
          const expected = moments
            .slice(moment.index + 1)
            .flatMap(({ changes }) => changes)
            .filter((change) => change.uid === watcher.uid)
            .filter((change) => change.collection === watcher.collection)
          const drop = expected.findIndex(({ kind }) => kind === "dropped")
          const seen = (drop < 0 ? expected : expected.slice(0, drop)).flatMap((change) => {
            if (change.kind === "dropped") return []
            const [did, does] = [inRange(change.before), inRange(change.after)]
            const kind = did && does ? "changed" : does ? "entered" : "left"
            return did || does ? [{ kind, change }] : []
          })
          const found = seenFrom(all(moments), watcher, WatchPosition.after(moment.index))
          assert.strictEqual(found.end, drop < 0 ? "Now" : "Dropped")
          assert.deepStrictEqual(
            found.seen.map(({ change, kind }) => ({ kind, change })),
            seen
          )
        }
      }),
      { numRuns: Math.ceil(numRuns / 3) }
    )
  })

  it("[ST16] a token resumes within its entry, or at the next entry after the last change", () => {
    const two = [put("a", "2"), put("b", "1"), put("a", "3"), put("b", "1")]
    const node = all(play([[put("a", "1")], two, [put("a", "4")]]))
    const watcher = { collection: "a", uid: 1 as LogIndex, matches: () => true }
    const { seen } = seenFrom(node, watcher, WatchPosition.after(1 as LogIndex))
    assert.deepStrictEqual(
      seen.map(({ change, next }) => [change.id, next]),
      [
        ["2", { index: 2, op: 2 }],
        ["3", { index: 3, op: 0 }],
        ["4", { index: 4, op: 0 }]
      ]
    )
  })

  it("[ST16] changes that are pushed but not in the state yet are not seen", () => {
    const moments = play([[put("a", "1")], [put("a", "2")]])
    const { ring } = all(moments)
    const watcher = { collection: "a", uid: 1 as LogIndex, matches: () => true }
    const place = WatchPosition.after(1 as LogIndex)
    const looked = WatchFilter.read(ring, moments[1]!.state, watcher, place)
    assert.deepStrictEqual(looked, { _tag: "Seen", seen: [], next: place, done: true })
  })

  it("[ST22] a watch of a dropped collection never sees a new collection of the same name", () => {
    const drop: Step = { _tag: "Drop", collection: "a" }
    const moments = play([[put("a", "1")], [drop], [put("a", "2")], [put("a", "3")]])
    const watcher = { collection: "a", uid: 1 as LogIndex, matches: () => true }
    for (const index of [1, 2, 3, 4] as Array<LogIndex>) {
      const dropped = { end: "Dropped" as const, seen: [] }
      assert.deepStrictEqual(seenFrom(all(moments), watcher, WatchPosition.after(index)), dropped)
      const without = new Node(moments)
      without.jump(4)
      assert.deepStrictEqual(seenFrom(without, watcher, WatchPosition.after(index)), dropped)
    }
  })

  it("[ST16] a watcher of an idle collection survives evictions caused by other collections", () => {
    const noise = Array.from({ length: 50 }, (_, n) => [put("b", "1", n)])
    const moments = play([[put("a", "1")], ...noise, [put("a", "2")]])
    const node = new Node(moments, { changesMax: 3, bytesMax: 1000 }).apply(51)
    const watcher = { collection: "a", uid: 1 as LogIndex, matches: () => true }
    const place = WatchPosition.after(1 as LogIndex)
    assert.deepStrictEqual(seenFrom(node, watcher, place), { end: "Now", seen: [] })
    const { seen } = seenFrom(node.apply(1), watcher, WatchPosition.after(node.moment.index))
    assert.strictEqual(seen.length, 0)
    const late = seenFrom(node, watcher, place)
    assert.deepStrictEqual([late.end, late.seen.length], ["Now", 1])
  })
})
