/** Tests that long work pauses. The documents count their reads, so no test depends on a clock. */
import { assert, it } from "@effect/vitest"
import { applyInSteps } from "../src/apply/apply.ts"
import { compile } from "../src/filter/compile.ts"
import * as Filter from "../src/filter/Filter.ts"
import type { Query } from "../src/query/Query.ts"
import * as Reader from "../src/query/Reader.ts"
import * as Snapshot from "../src/snapshot/Snapshot.ts"
import { digest, digestInSteps } from "../src/state/Digest.ts"
import * as Tree from "../src/tree/Tree.ts"
import type { Fields } from "../src/value/Value.ts"
import * as Work from "../src/Work.ts"
import { interpret } from "./filter/interpret.ts"
import { add, batch, create, date, Node, removeMatches, update, type Op } from "./model/node.ts"
import { inSteps } from "./model/steps.ts"

const times = <A>(length: number, make: (n: number) => A) =>
  Array.from({ length }, (_, n) => make(n))
const ranges = { $or: times(100, (n) => ({ list: { $lt: -n } })) }
const index = { name: "list", keys: ["list"] }

it.each<[string, Op, number?]>([
  ["a delete by a costly filter", removeMatches(ranges)],
  ["a delete of indexed lists", removeMatches({})],
  [
    "a new index",
    { _tag: "CreateIndex", collection: "a", index: { name: "b", keys: ["n", "list"] } }
  ],
  ["a batch of updates", batch(...times(20, (n) => update(`${n}`, { inc: { n: 1 } })))],
  ["expiry", { _tag: "ExpireDocuments" }, 5]
])("[LI11] %s reads only a few lists between two pauses", (_, op, time = 0) => {
  const { node, pause, reads } = counted()
  node.time = time
  const entry = node.entry(op)
  const { result } = inSteps(() => applyInSteps(node.state, [entry]), 5000, pause)
  assert.isAtLeast(reads.length, 20)
  assert.isAtMost(Math.max(...reads), 4)
  assert.strictEqual(result.applied[0]!.result?._tag, "Written")
  assert.strictEqual(digest(result.state), digest(node.apply(entry).state))
})

it.each<[string, Omit<Query, "collection">]>([
  ["a costly filter", { filter: { $nor: [ranges] } }],
  ["a sort by lists", { sort: [["list", -1]] }],
  ["a projection", { projection: { exclude: ["list"] } }]
])("[LI11] %s reads only a few lists between two pauses", (_, query) => {
  const { node, pause, reads } = counted()
  const reader = Reader.open(node.state, { collection: "a", ...query })
  assert(reader._tag === "Reader")
  const next = () => Work.step(() => reader.next(Infinity), 5000)
  let portion = next()
  for (; portion === Reader.more; portion = next()) pause()
  assert.isAtMost(Math.max(...reads), 4)
  assert.lengthOf((portion as Reader.PageRead).page.found, 20)
})

it.each<[string, (list: Array<string>) => Op, passes: number]>([
  ["an insert", (list) => add("new", { list }), 2],
  ["a batch of inserts", (list) => batch(add("1", { list }), add("2", { list })), 4],
  ["a replacement", (list) => update("old", { replace: { list } }), 2],
  ["an update", () => update("old", { inc: { n: 1 } }), 3]
])("[LI11] %s pauses between its passes over a large document", (_, makeOp, passes) => {
  const reads = [0]
  const countReads = <A extends object>(object: A, name: string, value: unknown) => {
    const get = () => {
      reads[reads.length - 1]! += 1
      return value
    }
    return Object.defineProperty(object, name, { get, enumerable: true })
  }
  const text = "x".repeat(6000)
  const list = countReads([text, ""], "1", "")
  const node = new Node()
  node.run(create())
  node.run(add("old", { n: 0, list: [text] }))
  // An update copies the top level of the stored document, and its later passes read the list.
  const { documents } = Tree.get(node.state.collections, "a")!
  countReads(Tree.get(documents, "old")!.document, "list", list)
  const entries = [node.entry(makeOp(list))]
  reads[0] = 0
  const pause = () => void reads.push(0)
  const { result } = inSteps(() => applyInSteps(node.state, entries), 5000, pause)
  assert.strictEqual(result.applied[0]!.result?._tag, "Written")
  assert.deepStrictEqual(
    reads.filter((count) => count > 0),
    times(passes, () => 1)
  )
})

it("[LI11] the indexes of a restored collection are built with pauses", () => {
  const { state } = counted().node
  const chunks = [...Snapshot.encode(state, { cluster: "c", term: 1, members: [] })]
  const decoder = Snapshot.makeDecoder()
  const pushed = chunks.map((chunk) => inSteps(() => decoder.pushInSteps(chunk), 5000))
  assert.isAbove(pushed.at(-1)!.pauses, 20)
  assert.strictEqual(decoder.finish()._tag, "State")
})

it("[LI11] the digest pauses between sessions with many results", () => {
  const [paced, whole] = times(2, () => {
    const node = new Node()
    for (const session of times(10, String)) {
      node.run({ _tag: "OpenSession", session, owner: "o" })
      for (let seq = 1; seq <= 30; seq += 1)
        node.run(add("1"), { _tag: "Session", session, seq, ack: 0 })
    }
    return node.state
  })
  const { pauses, result } = inSteps(() => digestInSteps(paced!), 5000)
  assert.isAtLeast(pauses, 10)
  assert.strictEqual(result, digest(whole!))
})

it("[LI11] applying pauses after a write that acknowledges many results", () => {
  const node = new Node()
  node.run({ _tag: "OpenSession", session: "s", owner: "o" })
  const sender = { _tag: "Session", session: "s", seq: 101, ack: 0 } as const
  for (let seq = 1; seq <= 100; seq += 1) node.run(add("1"), { ...sender, seq })
  const pausesWith = (ack: number) =>
    inSteps(() => applyInSteps(node.state, [node.entry(add("1"), { ...sender, ack })]), 5000).pauses
  assert.isAbove(pausesWith(100), pausesWith(0))
})

it("[LI11] applying pauses within 100 commands, however small they are", () => {
  const node = new Node()
  const before = node.state
  const entries = Array.from({ length: 100 }, (_, n) => {
    const entry = node.entry(add(`${n}`))
    node.run(add(`${n}`))
    return entry
  })
  assert.isAbove(inSteps(() => applyInSteps(before, entries), Work.stepCost).pauses, 0)
})

it("[LI11] the documents of a page count as work, even without a filter", () => {
  const reader = Reader.open(counted().node.state, { collection: "a" })
  assert(reader._tag === "Reader")
  assert.strictEqual(
    Work.step(() => reader.next(Infinity), 5000),
    Reader.more
  )
})

it("[LI10] a NaN cost, as from a malformed command, causes no pause", () => {
  assert.strictEqual(
    Work.step(() => Work.andThen(Work.spend(NaN), () => 1)),
    1
  )
})

it("[LI10] orElse catches an exception thrown after a pause", () => {
  assert.deepStrictEqual(
    inSteps(() => Work.orElse(failing, () => "caught")),
    { result: "caught", pauses: 1 }
  )
})

it.each([Number, (n: number) => ({ n })])(
  "[LI12] $all of 1,000 values walks a list once",
  (make) => {
    const values = times(1000, (n) => make(n))
    let reads = 0
    const list = Object.defineProperty([...values], 0, {
      get: () => {
        reads += 1
        return values[0]
      }
    })
    assert.isTrue(compiled({ list: { $all: values } })({ list }))
    assert.strictEqual(reads, 1)
  }
)

it("[LI12][ST10] a long $all agrees with the interpreter", () => {
  const values = [null, 0, "0", date(0), [0], [0, "0"], { b: 0 }, Uint8Array.of(0)]
  const pairs = values.flatMap((one) => values.map((other) => [one, other]))
  const reached = [...values, ...pairs, ...pairs.map((pair) => [{}, ...pair.map((b) => ({ b }))])]
  for (const path of ["a", "a.b", "a.1"])
    for (const pair of pairs) {
      const filter = { [path]: { $all: [...pair, ...pair, ...pair] } }
      const matches = compiled(filter)
      for (const a of reached)
        if (matches({ a }) !== interpret(filter, { a })) assert.fail(JSON.stringify({ filter, a }))
    }
})

const failing = () => Work.atomic<string>(2, () => assert.fail())

const compiled = (filter: Fields) => compile((Filter.parse(filter) as Filter.Filter).node)

/** Twenty documents of 3 kB. `reads`: how often one of their lists was read, in each step. */
const counted = () => {
  const node = new Node()
  const list = times(30, (n) => `${n}`.padEnd(100))
  const reads = [0]
  const get = () => {
    reads[reads.length - 1]! += 1
    return list
  }
  node.run(create({ expires: "at", indexes: [index] }))
  node.run(batch(...times(20, (n) => add(`${n}`, { list, at: date(5) }))))
  for (const [, { document }] of Tree.entries(Tree.get(node.state.collections, "a")!.documents))
    Object.defineProperty(document, "list", { get })
  return { node, reads, pause: () => void reads.push(0) }
}
