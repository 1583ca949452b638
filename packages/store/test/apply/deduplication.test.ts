/** Tests that sessions and idempotency keys make a command take effect once. */
import { assert, describe, it } from "@effect/vitest"
import { mayStoreResult, findStoredResult } from "../../src/apply/deduplication.ts"
import * as Validate from "../../src/command/validate.ts"
import type { Sender } from "../../src/command/Command.ts"
import { digest } from "../../src/state/Digest.ts"
import * as Tree from "../../src/tree/Tree.ts"
import { add, create, Node, type Op } from "../model/node.ts"
import { ofKeys, resultBytesOf } from "../model/sums.ts"

const open = (session = "s", owner = "o"): Op => ({ _tag: "OpenSession", session, owner })
const expire = (sessionsBefore: number, keysBefore: number): Op => ({
  _tag: "ExpireSessions",
  sessionsBefore,
  keysBefore
})
const session = (seq: number, ack = 0): Sender => ({ _tag: "Session", session: "s", seq, ack })
const key = (op: Op, key = "k", owner = "o"): Sender => ({
  _tag: "Key",
  owner,
  key,
  fingerprint: Validate.fingerprint(op as never)
})

const written = { _tag: "Written" }

describe("a session", () => {
  it("[ST7] returns the stored result for a retry, without running it", () => {
    const node = opened()
    const first = node.run(add("1"), session(1))
    assert.deepInclude<any>(first, { _tag: "Written", version: 3 })
    const refused = node.run(add("1"), session(2))
    assert.deepInclude<any>(refused, { _tag: "DuplicateKey" })
    node.run({ _tag: "DeleteDocument", collection: "a", id: "1" })
    for (const op of [add("1"), add("2")]) {
      const again = node.apply(node.entry(op, session(1)))
      assert.deepStrictEqual(again.result, first)
      assert.deepStrictEqual(again.changes, [])
      assert.deepStrictEqual(node.run(op, session(2)), refused)
    }
    assert.deepStrictEqual(node.ids(), { a: [] })
    assert.deepStrictEqual(findStoredResult(node.state, session(1)), first)
    assert.isUndefined(findStoredResult(node.state, session(3)))
  })

  it("[ST7] accepts commands in any order, and refuses acknowledged ones as stale", () => {
    const node = opened()
    for (const seq of [3, 1, 2])
      assert.deepInclude<any>(node.run(add(`${seq}`), session(seq)), written)
    assert.deepInclude<any>(node.run(add("5"), session(5, 2)), written)
    const stale = { _tag: "Stale", session: "s", seq: 2 }
    assert.deepStrictEqual<unknown>(node.run(add("2"), session(2)), stale)
    assert.deepStrictEqual<unknown>(findStoredResult(node.state, session(2)), stale)
    assert.deepInclude<any>(node.run(add("3"), session(3)), { _tag: "Written", version: 3 })
    assert.deepInclude<any>(node.run(add("4"), session(4, 1)), written)
    assert.strictEqual(Tree.get(node.state.sessions, "s")!.lowest, 3)
    assert.deepInclude<any>(node.run(add("0"), session(0)), { _tag: "Stale" })
  })

  it("[ST7] holds at most 1,024 unacknowledged results, and accepts a retry after an acknowledgement", () => {
    const node = opened()
    for (let seq = 1; seq <= 1024; seq += 1)
      assert.deepInclude<any>(node.run(add(`${seq}`), session(seq)), written)
    const many = { _tag: "TooManyUnacknowledged", session: "s", max: 1024 }
    assert.deepStrictEqual<unknown>(node.run(add("1025"), session(1025)), many)
    assert.isUndefined(findStoredResult(node.state, session(1025)))
    assert.deepInclude<any>(node.run(add("1"), session(1)), { _tag: "Written", version: 3 })
    assert.deepInclude<any>(node.run(add("1025"), session(1025, 1)), written)
    assert.deepStrictEqual<unknown>(node.run(add("1026"), session(1026, 1)), many)
    assert.deepInclude<any>(node.run(add("1026"), session(1026, 1025)), written)
    assert.strictEqual(Tree.get(node.state.sessions, "s")!.results.size, 1)
  })

  it("[ST8] that is unknown or has expired runs nothing", () => {
    const node = new Node()
    node.run(create())
    const expired = { _tag: "SessionExpired", session: "s" }
    assert.deepStrictEqual<unknown>(node.run(add("1"), session(1)), expired)
    assert.isUndefined(findStoredResult(node.state, session(1)))
    node.time = 100
    node.run(open())
    node.time = 200
    const first = node.run(add("1"), session(1))
    node.time = 300
    // Reopening the session, as a duplicate entry would, keeps its results.
    node.run(open())
    assert.deepInclude<any>(node.run(open("s", "another")), { _tag: "InvalidCommand" })
    node.run(expire(199, 0))
    assert.deepStrictEqual(node.run(add("1"), session(1)), first)
    node.run(expire(200, 0))
    assert.deepStrictEqual<unknown>(node.run(add("2"), session(1)), expired)
    assert.deepStrictEqual<unknown>(node.run(add("2"), session(2)), expired)
    node.run(open())
    assert.deepInclude<any>(node.run(add("2"), session(1)), written)
    assert.deepStrictEqual(node.ids(), { a: ["1", "2"] })
  })
})

describe("a one-shot command", () => {
  it("[ST7] takes effect once, and a different command with its key is refused", () => {
    const node = opened()
    const first = node.run(made("1", "red"), key(made("1", "red")))
    assert.deepInclude<any>(first, { _tag: "Written", id: "1" })
    // The retry has a new generated id, but is the same command.
    assert.deepStrictEqual(node.run(made("2", "red"), key(made("2", "red"))), first)
    assert.deepStrictEqual(findStoredResult(node.state, key(made("2", "red"))), first)
    const reused = { _tag: "IdempotencyKeyReused", key: "k" }
    assert.deepStrictEqual<unknown>(node.run(made("2", "blue"), key(made("2", "blue"))), reused)
    assert.deepStrictEqual<unknown>(findStoredResult(node.state, key(made("2", "blue"))), reused)
    const others = [key(made("2", "red"), "k", "p"), key(made("3", "red"), "l")]
    others.forEach((sender, at) =>
      assert.deepInclude<any>(node.run(made(`${at + 2}`, "red"), sender), written)
    )
    assert.deepStrictEqual(node.ids(), { a: ["1", "2", "3"] })
  })

  it("[ST7] keeps its result until ExpireSessions, even if it was refused", () => {
    const node = opened()
    node.time = 100
    const absent: Op = { _tag: "DeleteDocument", collection: "a", id: "1" }
    const first = node.run(absent, key(absent))
    node.time = 200
    node.run(add("1"), key(add("1"), "l"))
    assert.deepInclude<any>(first, { _tag: "DocumentNotFound" })
    node.run(expire(0, 99))
    assert.deepStrictEqual(node.run(absent, key(absent)), first)
    node.run(expire(0, 100))
    assert.deepInclude<any>(node.run(absent, key(absent)), { _tag: "Written", version: 8 })
    assert.deepInclude<any>(node.run(add("1"), key(add("1"), "l")), { _tag: "Written", version: 4 })
  })
})

it("[DB27] ExpireKeys deletes the named keys, except those that are newer than its index", () => {
  const node = opened()
  node.run({ _tag: "SetLanguage", language: 6 })
  for (const name of ["a", "b", "c"]) node.run(add(name), key(add(name), name))
  const [a, b, c] = names(node.state.keys)
  node.run({ _tag: "ExpireKeys", names: [b!, b!, c!, "none"], indexMax: node.state.index - 1 })
  const { keyOrder, keys, keysSum } = node.state
  assert.deepStrictEqual([[...names(keys)], keyOrder.size, keysSum], [[a, c], 2, ofKeys(keys)])
})

describe("ExpireSessions", () => {
  it("[ST8] deletes at most 10,000 keys, oldest first, and the rest on the next run", () => {
    const node = opened()
    for (let at = 0; at < 10_001; at += 1) node.run(add("1"), key(add("1"), `${at}`))
    node.run(expire(0, 0))
    assert.deepStrictEqual([...names(node.state.keys)], [JSON.stringify(["o", "10000"])])
    assert.strictEqual(node.state.keyOrder.size, 1)
    assert.strictEqual(node.state.keysSum, ofKeys(node.state.keys))
    node.run(expire(0, 0))
    assert.deepStrictEqual([node.state.keys.size, node.state.keysSum], [0, 0])
  })

  it("[ST8] deletes sessions in id order, up to 10,000 sessions and results", () => {
    const node = new Node()
    for (let at = 10_001; at >= 0; at -= 1) node.run(open(`${at}`.padStart(5, "0")))
    const before = node.state
    node.run(add("1"), { _tag: "Session", session: "00000", seq: 1, ack: 0 })
    node.run(expire(0, -1))
    assert.deepStrictEqual([...names(node.state.sessions)], ["09999", "10000", "10001"])
    // Readers of the previous state are unaffected.
    assert.strictEqual([...names(before.sessions)].length, 10_002)
    node.run(expire(0, -1))
    assert.strictEqual(node.state.sessions.size, 0)
  })
})

describe("the digest", () => {
  it("[ST1] covers stored results, and has fixed values regardless of when it is computed", () => {
    const node = opened()
    const steps: ReadonlyArray<readonly [Op, Sender?]> = [
      [add("1"), session(1)],
      [add("1"), session(2)],
      [open("t", "p")],
      [add("2"), { _tag: "Session", session: "t", seq: 1, ack: 0 }],
      [add("3"), session(4, 1)],
      [add("4"), key(add("4"))],
      [add("5"), session(5, 4)],
      // Ends one session of two.
      [expire(4, -1)]
    ]
    const asked = steps.map(([op, sender]) => {
      node.time += 1
      node.run(op, sender)
      return digest(node.state)
    })
    assert.deepStrictEqual(asked, [
      "3eeb5153edc04",
      "62c35b40db47d",
      "9387b06d2aedd",
      "66ca6afbcf7b4",
      "52782a5637964",
      "468b11e9f9348",
      "385369db20b01",
      "a3211d79cddbb"
    ])
    const other = opened()
    for (const [op, sender] of steps) {
      other.time += 1
      other.run(op, sender)
    }
    assert.strictEqual(digest(other.state), asked.at(-1))
  })
})

describe("the size of stored results", () => {
  it("[DB29] tracks new, acknowledged and expired results", () => {
    const node = opened()
    node.run(add("1"), session(2))
    const one = node.state.resultBytes
    assert.isAbove(one, 100)
    // The size of a refusal includes its strings.
    assert.deepInclude<any>(node.run(add("1"), session(3)), { _tag: "DuplicateKey" })
    assert.isAbove(node.state.resultBytes, 2 * one)
    assert.strictEqual(node.state.resultBytes, resultBytesOf(node.state))
    node.run(add("2"), session(4, 3))
    assert.strictEqual(node.state.resultBytes, one)
    node.run(expire(0, -1))
    assert.strictEqual(node.state.resultBytes, 0)
  })

  it("[DB29] makesRoom admits a command that acknowledges a result, or whose session holds few", () => {
    const { state } = opened()
    assert.isTrue(mayStoreResult(state, session(1) as never, 0))
    const node = opened()
    node.run(add("1"), session(7))
    // The acknowledged number has no stored result.
    assert.isFalse(mayStoreResult(node.state, session(8, 6) as never, 0))
    assert.isTrue(mayStoreResult(node.state, session(8, 7) as never, 0))
    assert.isTrue(mayStoreResult(node.state, session(8, 6) as never, node.state.resultBytes))
    assert.isFalse(mayStoreResult(node.state, session(8, 6) as never, node.state.resultBytes - 1))
  })
})

const names = <A>(tree: Tree.Tree<string, A>) => Array.from(Tree.entries(tree), ([name]) => name)

/** An add whose id the proposer generates. */
function made(newId: string, color: string): Op {
  return { _tag: "AddDocument", collection: "a", document: { color }, newId }
}

function opened() {
  const node = new Node()
  node.run(create())
  node.run(open())
  return node
}
