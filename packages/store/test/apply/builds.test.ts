/** Builds of indexes and expiry in steps, while writes go on. */
import { assert, describe, it } from "@effect/vitest"
import { isSameDefinition } from "../../src/state/definitions.ts"
import * as fc from "fast-check"
import { applyInSteps, type Entry } from "../../src/apply/apply.ts"
import * as Builds from "../../src/state/Builds.ts"
import * as Collections from "../../src/state/Collections.ts"
import { digest } from "../../src/state/Digest.ts"
import * as State from "../../src/state/State.ts"
import * as Tree from "../../src/tree/Tree.ts"
import * as Work from "../../src/Work.ts"
import { add, batch, create, date, Node, type Op, remove, system, update } from "../model/node.ts"
import { inSteps } from "../model/steps.ts"
import { bytesOf, restored } from "../snapshot/states.ts"

const email = { name: "email", keys: ["email"], unique: true }
const tags = { name: "tags", keys: ["tags"] }
const inBackground = { collection: "a", background: true }
const alter = (definition: object): Op => ({
  _tag: "AlterCollection",
  ...inBackground,
  ...definition
})
const createIndex = (index: object): Op => ({ _tag: "CreateIndex", ...inBackground, index })
const step = (limit: number): Op => ({ _tag: "ContinueBuild", collection: "a", limit })

class Node3 extends Node {
  readonly log: Array<Entry> = []

  constructor(...operations: ReadonlyArray<Op>) {
    super({ ...State.empty, language: 3 })
    for (const operation of operations) this.run(operation)
  }

  override run(op: Op) {
    this.log.push(this.entry(op, system, 3))
    return this.apply(this.log.at(-1)!).result!
  }

  get collection() {
    return Tree.get(this.state.collections, "a")!
  }

  get build() {
    return Builds.get(this.state, "a")
  }

  get indexNames() {
    return this.collection.indexes.map(({ name }) => name)
  }

  /** Returns why the build has failed, if it has. */
  finish() {
    while (this.build?._tag === "Running") this.run(step(2))
    return this.build?.reason
  }
}

const users = (count: number) =>
  Array.from({ length: count }, (_, at) => add(`${at}`, { email: `e${at}` }))

const contentsOf = ({ bytes, documents, footprint, indexes, sum }: State.Collection) => ({
  totals: [bytes, footprint, sum],
  documents: Array.from(Tree.entries(documents)),
  indexes: indexes.map(({ entries, name }) => [name, Array.from(Tree.entries(entries))])
})

/** The same documents under the same definition, as the restore of a snapshot builds them. */
const fromNothing = (collection: State.Collection) => {
  const spec = { ...collection, indexes: Collections.userIndexes(collection) }
  const records = Array.from(Tree.entries(collection.documents), ([, { document, rev }]) => {
    const record = Collections.toStored(collection, document, rev)
    return record._tag === "Stored" ? record.stored : assert.fail(record._tag)
  })
  const built = Work.finish(Collections.restore(spec, collection.version, records))
  return built._tag === "Put" ? built.collection : assert.fail(built._tag)
}

describe("random writes between the steps", () => {
  const id = fc.integer({ min: 0, max: 40 }).map(String)
  const when = fc.oneof(fc.constant(null), fc.integer({ min: 0, max: 150 }).map(date))
  const fields = fc.record({
    email: fc.oneof(fc.constant(null), fc.nat(400)),
    tags: fc.oneof(fc.nat(3), fc.array(fc.nat(3), { maxLength: 3 })),
    at: when,
    until: when
  })
  const put = fc.tuple(id, fields).map(([key, replace]) => update(key, { replace, upsert: true }))
  const write = fc.oneof(
    put,
    put,
    id.map((key) => remove(key))
  )
  const operation = fc.oneof(
    { weight: 5, arbitrary: write },
    { weight: 1, arbitrary: fc.array(write).map((writes) => batch(...writes)) },
    { weight: 3, arbitrary: fc.integer({ min: 1, max: 4 }).map(step) },
    { weight: 1, arbitrary: fc.constant<Op>({ _tag: "ExpireDocuments" }) }
  )
  const definition = fc
    .tuple(fc.subarray([email, tags]), fc.constantFrom({}, { expires: "at" }, { expires: "until" }))
    .map(([indexes, expiry]) => ({ indexes, ...expiry }))

  it(
    "[IB1][IB2][IB4] the result equals a collection built from nothing, and no write notices the build",
    { tags: "long" },
    () => {
      const ends = { Failed: 0, whole: 0 }
      const run = (from: object, to: object, before: Array<Op>, during: Array<Op>) => {
        const node = new Node3(create(from), ...before, alter(to))
        const without = new Node3(create(from), ...before, batch())
        for (const op of during) {
          if (node.build?._tag !== "Running") break
          without.time = node.time += 3
          assert.strictEqual(node.run(op)._tag, without.run(op)._tag)
          assert.strictEqual(digest(restored(bytesOf(node.state))), digest(node.state))
        }
        const reason = node.finish()
        ends[reason === undefined ? "whole" : "Failed"] += 1
        assert.include([undefined, "DuplicateKey"], reason?._tag)
        const expected = new Node3(create(reason === undefined ? to : from)).collection
        const { collection, state, time } = node
        assert.isTrue(
          isSameDefinition(Builds.definitionOf(collection), Builds.definitionOf(expected))
        )
        assert.deepStrictEqual(contentsOf(collection), contentsOf(fromNothing(collection)))
        assert.deepStrictEqual(
          [state.bytes, state.documents],
          [collection.bytes, collection.documents.size]
        )
        // No document is lost, and none that had expired is back.
        const live = Array.from(Tree.entries(without.collection.documents))
          .filter(([, { expiresMs }]) => expiresMs > time)
          .map(([key]) => key)
        const isExpiryKept = collection.options.expires === without.collection.options.expires
        const kept = Array.from(Tree.entries(collection.documents))
          .filter(([, { expiresMs }]) => !isExpiryKept || expiresMs > time)
          .map(([key]) => key)
        assert.deepStrictEqual(kept, live)
        // Another node applies the log in one batch, with every pause that it can make.
        const other = inSteps(() => applyInSteps({ ...State.empty, language: 3 }, node.log)).result
        assert.strictEqual(digest(other.state), digest(state))
      }
      const [before, during] = [put, operation].map((each) =>
        fc.array(each, { maxLength: 30, size: "max" })
      )
      fc.assert(fc.property(definition, definition, before!, during!, run), {
        numRuns: 150,
        seed: 1
      })
      assert.isAbove(ends.whole, 100)
      assert.isAbove(ends.Failed, 0)
    }
  )
})

it("[IB1] an index is unknown until its last step", () => {
  const node = new Node3(create(), ...users(5))
  assert.include(node.run(createIndex(email)), { matched: 1 })
  const seen = [2, 2, 2].map((limit) => (node.run(step(limit)), node.indexNames))
  assert.deepStrictEqual(seen, [[], [], ["email"]])
  assert.include(node.run(createIndex(email)), { matched: 0 })
})

it("[IB1] documents that are appended do not lengthen a build", () => {
  const node = new Node3(create(), ...users(4), createIndex(email))
  for (const id of ["x", "y", "z"]) node.run(add(id, { email: id }))
  node.run(step(4))
  assert.deepStrictEqual(
    [node.indexNames, node.collection.indexes[0]!.entries.size],
    [["email"], 7]
  )
})

it("[IB4] a build that removes `expires` first removes all that has expired, in steps", () => {
  const expiring = users(9).map((_, at) => add(`${at}`, { at: date(10) }))
  const node = new Node3(create({ expires: "at" }), ...expiring, add("z"), alter({}), step(9))
  node.time = 10
  node.run(step(2))
  assert.strictEqual(node.build?._tag, "Running")
  assert.deepStrictEqual(
    [node.finish(), node.ids(), node.indexNames],
    [undefined, { a: ["z"] }, []]
  )
})

describe("a violation", () => {
  const long = "x".repeat(5000)
  it.each<[string, Op, Op, object]>([
    [
      "a duplicate that a step finds",
      createIndex(email),
      add("2a", { email: "e0" }),
      { _tag: "DuplicateKey", id: "0" }
    ],
    [
      "a duplicate that a write adds",
      createIndex(email),
      add("z", { email: "e1" }),
      { _tag: "DuplicateKey", id: "1" }
    ],
    [
      "a key that is too long",
      createIndex(email),
      add("z", { email: long }),
      { _tag: "InvalidDocument" }
    ],
    ["an array of dates", alter({ expires: "at" }), add("z", { at: [] }), { path: "at" }],
    ["a limit", alter({ indexes: [email], documentsMax: 5 }), add("z"), { _tag: "CollectionFull" }]
  ])("[IB3] %s fails the build, and not the write", (_, begin, write, reason) => {
    const node = new Node3(create(), ...users(5), begin, step(2))
    assert.include(node.run(write), { _tag: "Written" })
    assert.include(node.finish(), reason)
    const without = new Node3(create(), ...users(5), batch(), batch(), write)
    assert.deepStrictEqual(node.collection, without.collection)
    assert.deepStrictEqual(restored(bytesOf(node.state)).builds, node.state.builds)
  })

  it("[IB3] is none if a batch swaps two values, or if the holder has expired", () => {
    const node = new Node3(create({ expires: "at" }), ...users(5), createIndex(email), step(3))
    node.run(batch(update("0", { set: { email: "e1" } }), update("1", { set: { email: "e0" } })))
    node.run(update("2", { set: { at: date(10) } }))
    node.time = 10
    assert.deepStrictEqual(node.changes(add("z", { email: "e2" })), ["added z", "expired 2"])
    assert.deepStrictEqual([node.finish(), node.indexNames], [undefined, ["_expires", "email"]])
  })
})

const building = () => new Node3(create(), ...users(5), createIndex(email), step(2))

describe("another change of the definition", () => {
  it("[IB5] joins the same build, and adds a further index to it", () => {
    const node = building()
    const { build } = node
    for (const same of [createIndex(email), alter({ indexes: [email] })]) node.run(same)
    assert.strictEqual(node.build, build)
    assert.include(node.run(createIndex({ ...email, unique: false })), { _tag: "IndexExists" })
    node.run(createIndex(tags))
    assert.deepStrictEqual([node.finish(), node.indexNames], [undefined, ["email", "tags"]])
  })

  it.each<[Op, ReadonlyArray<string>]>([
    [{ _tag: "DeleteIndex", collection: "a", index: "email" }, []],
    [alter({}), []],
    [alter({ indexes: [tags] }), ["tags"]],
    [{ _tag: "CreateIndex", collection: "a", index: tags }, ["tags"]],
    [batch({ _tag: "DeleteCollection", collection: "a" }, create()), []]
  ])("[IB5] %j cancels the build", (other, indexes) => {
    const node = building()
    assert.include(node.run(other), { _tag: "Written" })
    assert.deepStrictEqual([node.finish(), node.indexNames], [undefined, indexes])
  })

  it("[IB5] a late abort leaves a later build alone", () => {
    const node = building()
    const abort: Op = { _tag: "AbortBuild", collection: "a", build: node.build!.id, issue: "full" }
    node.run(abort)
    assert.include(node.finish(), { issue: "full" })
    node.run(createIndex(email))
    node.run(abort)
    assert.isUndefined(node.finish())
  })
})
