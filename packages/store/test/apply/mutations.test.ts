/** The commit of mutations in language 3. */
import { assert, it } from "@effect/vitest"
import { runRead } from "../../src/apply/conflicts.ts"
import * as Draft from "../../src/apply/Draft.ts"
import { find, owner } from "../../src/apply/mutations.ts"
import type { Sender } from "../../src/command/Command.ts"
import * as CommandCodec from "../../src/command/CommandCodec.ts"
import { isConflict } from "../../src/command/retries.ts"
import { digest } from "../../src/state/Digest.ts"
import * as State from "../../src/state/State.ts"
import * as Tree from "../../src/tree/Tree.ts"
import * as Work from "../../src/Work.ts"
import { add, batch, create, Node, type Op, system, update } from "../model/node.ts"
import { ofKeys } from "../model/sums.ts"
import { bytesOf, restored } from "../snapshot/states.ts"

const start = (index = 0) => {
  const node = new Node({ ...State.empty, language: 3, index: index as never })
  node.run(batch(create(), add("x", { n: 0 }), add("y", { n: 0 })))
  return node
}

const plusOne = (id: string) => update(id, { inc: { n: 1 } })

const call = (
  key: string,
  seq: number,
  operations: ReadonlyArray<Op>,
  reads?: ReadonlyArray<object>
) => ({
  key,
  seq,
  fingerprint: 1,
  outcome: `${key} ${seq}`,
  batch: { _tag: "Batch", operations, ...(reads && { reads }) }
})

const commit = (node: Node, ...mutations: ReadonlyArray<object>) => {
  const entry = node.entry({ _tag: "CommitMutations", mutations }, system, 3)
  const command = entry.command!
  assert.deepStrictEqual(CommandCodec.decode(CommandCodec.encode(command)), {
    _tag: "Known",
    command
  })
  return node.apply(entry)
}

const readOf = (node: Node, id: string) => {
  const read = { collection: "a", filter: { _id: id } }
  const draft = Draft.make(node.state, node.entry(batch()), Tree.makeEdit())
  const { hash } = Work.finish(runRead(draft, read)) as { readonly hash: number }
  return { ...read, position: 0, hash }
}

const countOf = ({ state }: Node, id: string) =>
  Tree.get(Tree.get(state.collections, "a")!.documents, id)!.document["n"]
const outcomeOf = ({ state }: Node, key: string) => find(state, key)?.mutation?.outcome

it("[FN17] the next call of a slot replaces its outcome, and a late duplicate does nothing", () => {
  const node = start()
  const results = [1, 1, 2, 1, 2, 5].map(
    (seq) => commit(node, call("s", seq, [plusOne("x")])).result
  )
  assert.deepStrictEqual(results.map(isConflict), [false, true, false, true, true, false])
  const { keyOrder, keys, keysSum } = node.state
  assert.deepStrictEqual(
    [countOf(node, "x"), outcomeOf(node, "s"), keys.size, keyOrder.size, keysSum],
    [3, "s 5", 1, 1, ofKeys(keys)]
  )
})

const stale = (node: Node) => {
  const read = readOf(node, "y")
  node.run(plusOne("y"))
  return call("c", 0, [plusOne("x")], [read])
}
const refused = () => call("c", 0, [plusOne("x"), add("y")])
const repeated = () => call("a", 0, [plusOne("x")])

it("[FN18] mutations share an entry up to the first that cannot commit", () => {
  for (const third of [stale, refused, repeated]) {
    const node = start()
    const failing = third(node)
    const [a, b, d] = ["a", "b", "d"].map((key) =>
      call(key, 0, [plusOne("x")], [readOf(node, "x")])
    )
    const { changes, result } = commit(node, a!, b!, failing, d!)
    assert.include(result, { _tag: "Written", matched: 2 })
    assert.deepStrictEqual(
      [
        countOf(node, "x"),
        changes.map(({ op }) => op),
        ["a", "b", "c", "d"].map((key) => outcomeOf(node, key))
      ],
      [2, [0, 1], ["a 0", "b 0", undefined, undefined]]
    )
  }
})

it("[FN18] the refusal of the first mutation is the result, and is not stored", () => {
  const node = start()
  const { result } = commit(node, call("a", 0, [plusOne("x"), add("y")]), call("b", 0, []))
  assert.deepStrictEqual(
    [result?._tag, countOf(node, "x"), node.state.keys.size],
    ["BatchRefused", 0, 0]
  )
})

it.each([0, 2 ** 45 - 3, 2 ** 52])(
  "[FN1] outcomes survive a snapshot, and expire with the other keys, from version %d",
  (index) => {
    const node = start(index)
    commit(node, call("b", 0, []), call("a", 3, []))
    commit(node, call("d", 0, []), call("c", 0, []))
    const copy = restored(bytesOf(node.state))
    assert.deepStrictEqual(
      Array.from(Tree.entries(copy.keys)),
      Array.from(Tree.entries(node.state.keys))
    )
    assert.deepStrictEqual(
      [digest(copy), copy.keysFootprint],
      [digest(node.state), node.state.keysFootprint]
    )
    node.run({ _tag: "ExpireSessions", sessionsBefore: 0, keysBefore: 0 })
    const { keyOrder, keys, keysFootprint, keysSum } = node.state
    assert.deepStrictEqual([keys.size, keyOrder.size, keysSum, keysFootprint], [0, 0, 0, 0])
  }
)

it("[FN1] a commit in the way of language 2 is refused once language 3 is enabled", () => {
  const node = new Node()
  const [early, late] = ["0/early", "0/late"].map((key): Sender => ({
    _tag: "Key",
    owner,
    key,
    fingerprint: 1
  }))
  const first = node.run(create(), early)
  node.run({ _tag: "SetLanguage", language: 3 })
  assert.deepStrictEqual(node.run(create(), early), first)
  assert.isTrue(isConflict(node.run(add("x"), late)))
})

const times = <A>(length: number, make: (at: number) => A) =>
  Array.from({ length }, (_, at) => make(at))
const asLarge = (...args: Parameters<typeof call>) => ({ ...call(...args), large: true })
const inLanguage4 = (node: Node, ...mutations: ReadonlyArray<object>) => {
  node.run({ _tag: "SetLanguage", language: 4 })
  const result = node.apply(node.entry({ _tag: "CommitMutations", mutations }, system, 4)).result!
  return result._tag === "LimitReached" ? result.what : result._tag
}
const { collection } = create()
const reading = (filter: object) => () => ({ collection, filter, position: 0, hash: 0 })
const removeAll = { _tag: "DeleteDocuments", collection, filter: {} } as const

it("[ST25] only a large mutation exceeds a batch, and language 3 has none", () => {
  for (const operations of [times(101, () => plusOne("x")), [removeAll, removeAll]]) {
    assert.notEqual(inLanguage4(start(), call("a", 1, operations)), "Written")
    assert.equal(inLanguage4(start(), asLarge("a", 1, operations)), "Written")
  }
  const operation = { _tag: "CommitMutations", mutations: [asLarge("a", 1, [])] } as const
  const data = CommandCodec.encode(start().entry(operation, system, 3).command!)
  assert.deepEqual(CommandCodec.decode(data), {
    _tag: "Unsupported",
    issue: "language 3 has no large"
  })
})

it("[ST25] the work of a large mutation is bounded", { tags: "long" }, () => {
  const grow = update("x", { set: { text: "x".repeat(500_000) } })
  const cases: ReadonlyArray<readonly [string, ...Array<object>]> = [
    ["large mutations in a command", asLarge("a", 1, []), asLarge("b", 1, [])],
    [
      "operations in a batch",
      asLarge(
        "a",
        1,
        times(10_002, () => plusOne("x"))
      )
    ],
    ["reads in a transaction", asLarge("a", 1, [], times(10_001, reading({ _id: "x" })))],
    ["searches in a mutation", asLarge("a", 1, [], times(1001, reading({ n: 1 })))],
    [
      "searches in a mutation",
      asLarge(
        "a",
        1,
        times(1001, () => removeAll)
      )
    ],
    ["bytes that a mutation updates", asLarge("a", 1, [grow, ...times(135, () => plusOne("x"))])]
  ]
  for (const [what, ...mutations] of cases) assert.equal(inLanguage4(start(), ...mutations), what)
})

it("[ST25] a large mutation changes at most 50,000 documents", { tags: "long" }, () => {
  const node = start()
  for (let at = 0; at < 10; at += 1)
    node.run(batch(...times(100, (id) => add(`${at} ${id}`, { n: 0 }))))
  const raise = { _tag: "UpdateDocuments", collection, filter: {}, inc: { n: 1 } } as const
  const [within, beyond] = [49, 50].map((length) =>
    asLarge(
      "a",
      length,
      times(length, () => raise)
    )
  )
  assert.equal(inLanguage4(node, within!), "Written")
  assert.equal(inLanguage4(node, beyond!), "documents that a mutation changes")
})
