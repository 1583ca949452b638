/** Tests that the audit finds each kind of damage that the digest misses, and nothing else. */
import { assert, it } from "@effect/vitest"
import * as fc from "fast-check"
import { applyBatch } from "../../src/apply/apply.ts"
import type { Operation, Sender } from "../../src/command/Command.ts"
import * as AuditedSnapshot from "../../src/snapshot/AuditedSnapshot.ts"
import * as Snapshot from "../../src/snapshot/Snapshot.ts"
import { findDamage } from "../../src/state/Audit.ts"
import { digest } from "../../src/state/Digest.ts"
import { type Collection, empty, type State } from "../../src/state/State.ts"
import * as Tree from "../../src/tree/Tree.ts"
import { LogIndex, LogTime } from "../../src/value/LogIndex.ts"
import * as Sha256 from "../../src/value/Sha256.ts"
import * as Work from "../../src/Work.ts"
import { date } from "../model/node.ts"
import { runs } from "../value/values.ts"
import { document, make, put, definitions } from "./documents.ts"

const after = (state: State, operations: ReadonlyArray<Operation>, sender?: Sender) =>
  applyBatch(
    state,
    operations.map((operation, at) => ({
      index: LogIndex.make(state.index + 1 + at),
      time: LogTime.make(1),
      command: { language: 1, sender: sender ?? { _tag: "System" }, operation }
    }))
  ).state

const add = (n: number): Operation => ({
  _tag: "AddDocument",
  collection: "c",
  document: {
    _id: `${100 + n}`,
    n,
    due: date(1e12),
    tags: ["x", `${n}`],
    bytes: Uint8Array.of(1),
    nested: { a: 1 }
  }
})

const build = () => {
  const indexes = ["n", "tags"].map((name) => ({ name, keys: [name], unique: false }))
  const filled = after(empty, [
    { _tag: "CreateCollection", collection: "c", indexes, expires: "due" },
    { _tag: "OpenSession", owner: "o", session: "s" },
    ...Array.from({ length: 100 }, (_, n) => add(n))
  ])
  const keyed = after(filled, [add(100)], { _tag: "Key", owner: "o", key: "k", fingerprint: 1 })
  return after(keyed, [add(101)], { _tag: "Session", session: "s", seq: 1, ack: 0 })
}

const audit = (state: State) => Work.finish(findDamage(() => state))
const header = { cluster: "c", term: 0, members: [] }
const encodeAudited = (state: State, onStep: (at: number) => unknown = () => {}) => {
  const encoder = AuditedSnapshot.encode(state, header, Sha256.make)
  const chunks: Array<Uint8Array> = []
  for (let steps = 0; ; steps += 1) {
    onStep(steps)
    const next = encoder.next()
    if (next.done) return { chunks, damage: next.value, steps }
    if (next.value !== undefined) chunks.push(next.value)
  }
}
const storedOf = ({ documents }: Collection): any => Tree.get(documents, "150")!
const indexOf = ({ indexes }: Collection, name: string): any => indexes.find((i) => i.name === name)
const leafOf = (collection: Collection, name: string) =>
  indexOf(collection, name).entries.root.children[1]

it.each<[string, (collection: Collection, state: any) => unknown, RegExp]>([
  ["a date", (c) => storedOf(c).document.due.setUTCMonth(1), /document "150" has changed/],
  ["bytes", (c) => storedOf(c).document.bytes.fill(2), /document "150" has changed/],
  ["a list", (c) => storedOf(c).document.tags.pop(), /document "150" has changed/],
  ["a nested field", (c) => (storedOf(c).document.nested.a = 2), /document "150" has changed/],
  ["a value of no document", (c) => (storedOf(c).document.n = NaN), /document "150" has changed/],
  ["an expiry time", (c) => (storedOf(c).expiresMs = 0), /document "150" has changed/],
  ["a revision", (c) => (storedOf(c).rev += 1), /checksum/],
  [
    "a separator",
    (c) => Object.assign(c.documents.root!.keys, ["101"]),
    /document "101" has changed/
  ],
  ["a count", (c) => (c.documents.root!.children![0]!.size += 1), /checksum/],
  ["a key of an index", (c) => (leafOf(c, "n").keys[0] += "x"), /index "n" is wrong/],
  ["a document in an index", (c) => leafOf(c, "n").values.fill(storedOf(c)), /index "n" is wrong/],
  ["the shapes of an index", (c) => indexOf(c, "tags").shapes.fill(0), /index "tags" is wrong/],
  [
    "an entry too many",
    (c) => {
      const index = indexOf(c, "tags")
      const [key] = Tree.first(index.entries)!
      const added = Tree.set(index.entries, `${key}x`, storedOf(c), Tree.makeEdit())
      index.entries.root = added.root
    },
    /index "tags" has entries/
  ],
  ["a broken tree", (c) => (leafOf(c, "n").keys = null), /cannot be read/],
  ["a key's result", (_, s) => ((Tree.first(s.keys)![1] as any).result.matched = 7), /result/],
  ["a session", (_, s) => ((Tree.first(s.sessions)![1] as any).lowest = 7), /result/]
])("[DB50] the audit finds a change of %s, which the digest misses", (_, damage, expected) => {
  const state = build()
  const before = digest(state)
  assert.isUndefined(audit(state))
  damage(Tree.get(state.collections, "c")!, state)
  assert.strictEqual(digest(state), before)
  assert.match(audit(state) ?? "nothing", expected)
  assert.match(encodeAudited(state).damage ?? "nothing", expected)
})

it("[DB54] a snapshot with an audit has the same bytes, and no end if a document is damaged", () => {
  const text = "x".repeat(3000)
  const addLarge = (collection: string, n: number): Operation => ({
    _tag: "AddDocument",
    collection,
    document: { _id: `${1000 + n}`, text }
  })
  const state = after(
    build(),
    ["a", "b", "empty", "z"].flatMap((collection): Array<Operation> => [
      { _tag: "CreateCollection", collection },
      ...Array.from({ length: collection === "empty" ? 0 : 100 }, (_, n) => addLarge(collection, n))
    ])
  )
  const chunks = [...Snapshot.encode(state, header)]
  assert.isAbove(chunks.length, 4)
  assert.isTrue(Buffer.concat(encodeAudited(state).chunks).equals(Buffer.concat(chunks)))

  // A change that reaches a chunk is found, at whichever pause it happens.
  for (const [name, id] of [
    ["a", "1099"],
    ["b", "1080"],
    ["z", "1099"]
  ] as const) {
    const { document } = Tree.get(Tree.get(state.collections, name)!.documents, id)!
    for (let step = 0, steps = 1; step < steps; step += 1) {
      const changeAt = (at: number) => at === step && Object.assign(document, { text: "changed" })
      const encoded = encodeAudited(state, changeAt)
      Object.assign(document, { text })
      steps = Math.max(steps, encoded.steps + 1)
      if (encoded.damage === undefined)
        assert.isTrue(Buffer.concat(encoded.chunks).equals(Buffer.concat(chunks)))
      else assert.isBelow(encoded.chunks.length, chunks.length)
    }
  }
})

it("[LI11] a snapshot sorts, encodes and audits a large document in separate steps", () => {
  const text = "x".repeat(Work.stepCost)
  const state = after(empty, [
    { _tag: "CreateCollection", collection: "c" },
    { _tag: "AddDocument", collection: "c", document: { _id: "150", text } }
  ])
  let step = 0
  const readingSteps = new Set<number>()
  const get = () => {
    readingSteps.add(step)
    return text
  }
  Object.defineProperty(storedOf(Tree.get(state.collections, "c")!).document, "text", { get })
  assert.isUndefined(encodeAudited(state, (at) => (step = at)).damage)
  assert.strictEqual(readingSteps.size, 3)
})

it("[DB50] the audit finds nothing in what writes have made", () => {
  fc.assert(
    fc.property(fc.array(document, { maxLength: 12 }), (documents) => {
      const collection = documents.reduce((soFar, each, at) => {
        const done = put(soFar, each, 40 + at)
        return done._tag === "Put" ? done.collection : soFar
      }, make(definitions))
      const collections = Tree.set(empty.collections, "c", collection, Tree.makeEdit())
      assert.isUndefined(audit({ ...empty, collections }))
    }),
    runs(50)
  )
})

it.each([false, true])(
  "[DB50] the audit pauses, and goes on with later states (damage: %s)",
  (is) => {
    let state = build()
    let work = Work.step(() => findDamage(() => state), 2000)
    let pauses = 0
    for (; Work.isPaused(work); work = Work.step(work.resume, 2000)) {
      const filter = { _id: `${100 + pauses++}` }
      state = after(state, [{ _tag: "DeleteDocuments", collection: "c", filter }])
      if (pauses !== 10) continue
      state = after(state, [
        { ...add(899), document: { _id: "199a", nested: { a: 1 } } } as Operation
      ])
      const { documents } = Tree.get(state.collections, "c")!
      if (is) (Tree.get(documents, "199a")!.document as any).nested.a = 2
    }
    assert.isAbove(pauses, 20)
    assert.match(work ?? "nothing", is ? /"199a" has changed/ : /nothing/)
  }
)

it("[DB50] the audit ends, however fast a collection grows", () => {
  let state = build()
  let work = Work.step(() => findDamage(() => state), 2000)
  for (let n = 200; Work.isPaused(work); work = Work.step(work.resume, 2000)) {
    assert.isBelow(n, 800)
    // A queue: more documents come than one step examines, and the oldest go.
    const filter = { n: { $lt: n - 100 } }
    const added = [add(n++), add(n++), add(n++)]
    state = after(state, [...added, { _tag: "DeleteDocuments", collection: "c", filter }])
  }
  assert.isUndefined(work)
})
