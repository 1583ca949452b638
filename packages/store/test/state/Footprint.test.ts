/** Tests the heap estimates against measured values. */
import { assert, it } from "@effect/vitest"
import { apply } from "../../src/apply/apply.ts"
import type { Operation } from "../../src/command/Command.ts"
import * as Snapshot from "../../src/snapshot/Snapshot.ts"
import * as Footprint from "../../src/state/Footprint.ts"
import * as State from "../../src/state/State.ts"
import { next } from "../../src/value/LogIndex.ts"
import * as Sha256 from "../../src/value/Sha256.ts"
import type { Fields } from "../../src/value/Value.ts"
import { ChangeRing, defaultLimits } from "../../src/watch/ChangeRing.ts"
import { collectionOf } from "../query/model.ts"

const list = <A>(length: number, make: (at: number) => A) =>
  Array.from({ length }, (_, at) => make(at))
const id = (at: number) => String(at).padStart(36, "0")

// Measured with Node.js 24: heap growth per document, over 15,000 documents.
it.each<readonly [string, Fields, number]>([
  ["a text with one wide character", { t: `€${"x".repeat(500)}` }, 1276],
  ["empty objects", { l: list(50, () => ({})) }, 3502],
  ["fractions", { l: list(50, (at) => at + 0.5) }, 699],
  ["short bytes", { l: list(10, () => new Uint8Array(8)) }, 2620],
  ["ids as names", Object.fromEntries(list(10, (at) => [id(at), 1])), 1546],
  ["numbers as names", { m: { 200: 1, 404: 2 } }, 5304]
])("[LI5] the footprint of %s is near what V8 takes", (_, fields, measured) => {
  assert.closeTo(Footprint.ofDocument({ _id: id(0), ...fields }), measured, measured / 6)
})

// Measured with Node.js 24: the heap of the index per document, over 5,000 documents.
it.each<readonly [string, (n: number) => Fields, number]>([
  ["a tenant each", (n) => ({ org: `org${n}`, body: "hello" }), 445],
  ["common words", () => ({ org: 0, body: list(20, (at) => `word${at}`).join(" ") }), 176],
  ["rare words", (n) => ({ org: 0, body: list(20, (at) => `x${n}y${at}`).join(" ") }), 426],
  [
    "long, rare and wide words",
    (n) => ({
      org: 0,
      body: list(20, (at) => `длинноеслово${(n * 20 + at).toString(36)}`).join(" ")
    }),
    1043
  ]
])(
  "[TX12] the footprint of an index on $words with %s bounds what V8 takes",
  (_, fieldsOf, measured) => {
    const documents = list(1000, (n) => ({ _id: id(n), ...fieldsOf(4000 + n) }))
    const index = { name: "search", keys: ["org", "body.$words"], unique: false }
    const estimated = Footprint.ofIndex(collectionOf(documents, [index]).indexes[0]!) / 1000
    assert.isAtLeast(estimated, measured)
    assert.isBelow(estimated, 2 * measured)
  }
)

it("[LI5] the footprint follows each change, survives a snapshot, and bounds the ring of changes", () => {
  const collection = "a"
  const ring = new ChangeRing({ ...defaultLimits, footprintMax: 10_000 })
  let state = State.empty
  const run = (operation: Operation) => {
    const command = { language: 1, sender: { _tag: "System" }, operation } as const
    const applied = apply(state, { index: next(state.index), time: state.time, command })
    state = applied.state
    ring.push(state.index, applied.changes)
    return state.footprint
  }
  const put = (_id: string, length: number) =>
    run({
      _tag: "UpdateDocument",
      collection,
      id: _id,
      replace: { _id, l: list(length, () => ({})) },
      upsert: true
    })
  run({ _tag: "CreateCollection", collection, indexes: [{ name: "n", keys: ["n"] }] })
  const one = put("1", 1)
  assert.isAbove(one, Footprint.ofDocument({ _id: "1", l: [{}] }))
  assert.isAbove(put("1", 100), one)
  assert.strictEqual(put("1", 1), one)
  assert.strictEqual(ring.length, 1)
  assert.strictEqual(put("2", 1), 2 * one)
  assert.strictEqual(run({ _tag: "DeleteDocument", collection, id: "1" }), one)
  const decoder = Snapshot.makeDecoder(Sha256.make)
  for (const piece of Snapshot.encode(state, { cluster: "c", term: 0, members: [] }, Sha256.make))
    decoder.push(piece)
  assert.nestedPropertyVal(decoder.finish(), "state.footprint", one)
  assert.strictEqual(run({ _tag: "DeleteCollection", collection }), 0)
})
