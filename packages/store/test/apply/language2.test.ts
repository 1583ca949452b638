import { assert, describe, it } from "@effect/vitest"
import { applyInSteps } from "../../src/apply/apply.ts"
import { preview } from "../../src/apply/preview.ts"
import * as CommandCodec from "../../src/command/CommandCodec.ts"
import { conflict } from "../../src/command/retries.ts"
import * as Snapshot from "../../src/snapshot/Snapshot.ts"
import { digest } from "../../src/state/Digest.ts"
import * as Tree from "../../src/tree/Tree.ts"
import * as Work from "../../src/Work.ts"
import {
  add,
  batch,
  create,
  date,
  Node,
  type Op,
  remove,
  removeMatches,
  update
} from "../model/node.ts"

/** A database whose documents a to e have `n` 3, 1, 2, 1, 5. */
const start = (options: object = {}) => {
  const node = new Node()
  node.run({ _tag: "SetLanguage", language: 2 })
  node.run(create(options))
  for (const [at, n] of [3, 1, 2, 1, 5].entries()) node.run(add("abcde"[at]!, { n }))
  const stored = () => Tree.get(node.state.collections, "a")!
  const values = (field = "n") =>
    Array.from(Tree.entries(stored().documents), ([, { document }]) => document[field])
  return { node, stored, values, run: (...args: Parameters<Node["run"]>): any => node.run(...args) }
}
const updateMatches = (filter: object, rest: object): Op => ({
  _tag: "UpdateDocuments",
  collection: "a",
  filter,
  ...rest
})
const alter = (options: object): Op => ({ ...create(options), _tag: "AlterCollection" })
const idsOf = ({ found }: any) => found.map(({ document }: any) => document._id).join("")
const index = { name: "n", keys: ["n"] }

describe("guards", () => {
  it("[WR2] see the earlier operations of their batch, and refuse all of it", () => {
    const { run, values } = start()
    const take = update("b", { inc: { n: -1 }, if: { n: { $gte: 1 } } })
    assert.nestedInclude(run(batch(take, take)), { position: 1, "reason.path": "if" })
    assert.include(run(remove("a", { if: { n: 4 } })), { path: "if" })
    assert.include(run(update("a", { replace: { n: 0 }, if: { n: 4 } })), { path: "if" })
    run(
      batch(
        take,
        remove("a", { if: { n: 3 } }),
        update("f", { set: { n: 7 }, upsert: true, if: { n: 0 } })
      )
    )
    assert.deepStrictEqual(values(), [0, 2, 1, 5, 7])
  })

  it("[ST13] are unsupported in a command of language 1", () => {
    const { command } = new Node().entry(batch(remove("a", { if: {} })))
    assert.strictEqual(CommandCodec.decode(CommandCodec.encode(command!))._tag, "Unsupported")
  })
})

describe.each([{ indexes: [] }, { indexes: [index] }])("writes by filter with %j", (options) => {
  it("[WR3] take the matches in sort order, and continue at the cursor", () => {
    const { run, values } = start(options)
    const step = { sort: [["n", -1]], limit: 3, inc: { seen: 1 }, returning: "after" }
    const first = run(updateMatches({ n: { $lt: 5 } }, step))
    const second = run(updateMatches({ n: { $lt: 5 } }, { ...step, cursor: first.next }))
    assert.deepStrictEqual([idsOf(first), idsOf(second), second.next], ["acd", "b", undefined])
    assert.deepStrictEqual(values("seen"), [1, 1, 1, 1, undefined])
    for (const other of [{ inc: { n: -9 } }, { sort: [["n", 1]] }, { cursor: "x" }])
      assert.include(run(updateMatches({}, { ...step, cursor: first.next, ...other })), {
        path: "cursor"
      })
    const oldest = removeMatches({}, { sort: [["n", 1]], limit: 1, returning: "before" })
    assert.strictEqual(idsOf(run(batch(oldest, oldest, oldest))), "bdc")
  })

  it("[WR3] [ST1] change nothing if one match is refused, wherever the work pauses", () => {
    const { node, values } = start(options)
    const before = node.state
    const entries = [
      update("d", { set: { n: "text", list: [3, 1, 2] } }),
      updateMatches({}, { inc: { n: 1 } }),
      updateMatches(
        {},
        { pull: { list: { $gt: 2 } }, push: { other: { $each: [2, 1], $sort: 1 } } }
      )
    ].map((op) => {
      const entry = node.entry(op)
      node.apply(entry)
      return entry
    })
    assert.deepStrictEqual(values(), [3, 1, 2, "text", 5])
    let work = Work.step(() => applyInSteps(before, entries), 1)
    while (Work.isPaused(work)) work = Work.step(work.resume, 1)
    assert.deepStrictEqual(
      ...([work.state, node.state].map((state) => Array.from(Snapshot.encode(state, header))) as [
        unknown,
        unknown
      ])
    )
  })
})

const header = { cluster: "x", term: 1, members: [] }

describe("writes by filter", () => {
  it("[WR3] an upsert starts from the equalities of the filter", () => {
    const { run } = start()
    const upsert = {
      inc: { n: 1 },
      setOnInsert: { isNew: true },
      upsert: true,
      newId: "z",
      returning: "after"
    }
    const { found } = run(updateMatches({ n: 8, "p.q": { $eq: 1 }, r: { $gt: 0 } }, upsert))
    assert.deepStrictEqual(found[0].document, { _id: "z", n: 9, p: { q: 1 }, isNew: true })
    assert.strictEqual(run(updateMatches({ _id: "a", n: 0 }, upsert))._tag, "DuplicateKey")
  })

  it("[WR3] stop at 4 MiB only if the caller gets a cursor", () => {
    const { run, values } = start()
    run(batch(...Array.from("fghijk", (id) => add(id))))
    const set = { text: "x".repeat(500_000) }
    assert.strictEqual(run(updateMatches({}, { set }))._tag, "LimitReached")
    assert.strictEqual(
      run(batch(updateMatches({}, { set, limit: 99 }))).reason._tag,
      "LimitReached"
    )
    assert.strictEqual(
      run(updateMatches({}, { set, limit: 2, returning: "after" }))._tag,
      "LimitReached"
    )
    const push = { none: { $each: [set.text], $slice: 0 } }
    assert.strictEqual(run(updateMatches({}, { push }))._tag, "LimitReached")
    assert.isEmpty(values("text").filter(Boolean))
    const { matched, next } = run(updateMatches({}, { set, limit: 99 }))
    assert.deepStrictEqual([matched, run(updateMatches({}, { set, cursor: next })).matched], [9, 2])
  })

  it("[WR7] `due` compares with the time of the entry", () => {
    const { node, run } = start()
    run(update("c", { currentDate: { at: 100 } }))
    const matchedAt = (time: number) => {
      node.time = time
      return run(updateMatches({}, { due: "at", currentDate: { at: 100 } })).matched
    }
    assert.deepStrictEqual([99, 100, 199, 200].map(matchedAt), [0, 1, 0, 1])
  })

  it("[WR4] a retry gets the first result, also after a snapshot", () => {
    const { node, run } = start()
    const sender = { _tag: "Key", owner: "o", key: "k", fingerprint: 1 } as const
    const op = updateMatches({}, { limit: 1, currentDate: { at: 5 }, returning: "after" })
    const first = run(op, sender)
    run(remove("a"))
    const decoder = Snapshot.makeDecoder()
    for (const chunk of Snapshot.encode(node.state, header)) decoder.push(chunk)
    const { state } = decoder.finish() as Snapshot.Loaded
    assert.deepStrictEqual(
      [digest(state), state.keysFootprint],
      [digest(node.state), node.state.keysFootprint]
    )
    assert.deepStrictEqual(new Node(state).run(op, sender), first)
    assert.deepStrictEqual(first.found, [
      { document: { _id: "a", n: 3, at: date(5) }, rev: first.version }
    ])
    run({ _tag: "ExpireSessions", sessionsBefore: 0, keysBefore: 0 })
    assert.deepStrictEqual([state.keysFootprint > 0, node.state.keysFootprint], [true, 0])
  })
})

describe("the commit of a transaction", () => {
  const low = { filter: { n: { $lte: 2 } } }
  it.each<[string, object, Op, boolean]>([
    ["a document enters the range", low, add("f", { n: 0 }), true],
    ["a document leaves the range", low, remove("d"), true],
    ["a document changes", low, update("d", { set: { x: 1 } }), true],
    [
      "a document changes that the transaction wrote and then read",
      low,
      update("b", { set: { x: 1 } }),
      true
    ],
    ["a missing document appears", { filter: { _id: "f" } }, add("f"), true],
    ["a count changes", { ...low, count: true }, remove("d"), true],
    ["a counted document changes", { ...low, count: true }, update("d", { set: { x: 1 } }), false],
    ["a document outside the range changes", low, remove("a"), false],
    ["a document beyond the limit changes", { ...low, limit: 2 }, remove("d"), false]
  ])("[WR8] if %s", (_, query, other, isConflict) => {
    const { node, run } = start()
    const write = batch(update("b", { currentDate: { at: true } }))
    const read = { collection: "a", ...query }
    const { hash }: any = Work.finish(preview(node.state, 77, write as never, read as never))
    run(other)
    const result = run({ ...write, reads: [{ ...read, position: 1, hash }] })
    assert.include(result, isConflict ? conflict : { _tag: "Written" })
  })

  it("[WR8] a read by id has the hash of the query that earlier releases run for it", () => {
    const { node, run } = start({ expires: "at" })
    run(update("c", { currentDate: { at: 0 } }))
    const write = batch(update("b", { set: { x: 1 } }), add("f"), remove("d"))
    const outcomeOf = (read: object) =>
      Work.finish(preview(node.state, 77, write as never, { collection: "a", ...read } as never))
    for (const _id of ["a", "b", "c", "d", "f", "g", ""])
      assert.deepStrictEqual(
        outcomeOf({ filter: { _id } }),
        outcomeOf({ filter: { _id }, sort: [] })
      )
  })
})

describe("AlterCollection", () => {
  it("[WR11] changes nothing if the documents violate the definition", () => {
    const { run, stored } = start({ indexes: [index] })
    const before = stored()
    assert.strictEqual(run(alter({ indexes: [{ ...index, unique: true }] }))._tag, "DuplicateKey")
    assert.strictEqual(run(alter({ documentsMax: 4 }))._tag, "CollectionFull")
    assert.strictEqual(stored(), before)
  })

  it("[WR11] applies an expiry to stored documents, and brings no expired one back", () => {
    const { node, run, stored, values } = start({ indexes: [index], documentsMax: 5 })
    run(batch(update("a", { currentDate: { at: 10 } }), update("b", { currentDate: { at: 30 } })))
    run(alter({ expires: "at", indexes: [{ ...index, name: "renamed" }] }))
    assert.deepStrictEqual(
      [stored().options, stored().indexes.map(({ name }) => name)],
      [{ expires: "at" }, ["_expires", "renamed"]]
    )
    node.time = 20
    run(alter({}))
    node.time = 40
    run({ _tag: "ExpireDocuments" })
    assert.deepStrictEqual(values("_id"), ["b", "c", "d", "e"])
  })
})
