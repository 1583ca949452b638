import { assert, it } from "@effect/vitest"
import * as CommandCodec from "../../src/command/CommandCodec.ts"
import * as Language from "../../src/command/Language.ts"
import * as Snapshot from "../../src/snapshot/Snapshot.ts"
import { digest } from "../../src/state/Digest.ts"
import { empty } from "../../src/state/State.ts"
import { add, batch, create, Node, type Op, removeMatches, system, update } from "../model/node.ts"

const start = () => {
  const node = new Node()
  node.run({ _tag: "SetLanguage", language: 2 })
  return node
}
const runLatest = (node: Node, op: Op) => node.apply(node.entry(op, system, 2)).result

const folded = { name: "folded", keys: ["name.$folded"], unique: true }
const suffixes = { name: "suffixes", keys: ["name.$suffixes"] }
const badOperator = { _tag: "FilterError", issue: "it is not an operator" }
const badPath = { _tag: "InvalidCommand", issue: "no field has a name that begins with $" }

it.each<[Op, object]>([
  [removeMatches({ name: { $contains: "a" } }), { ...badOperator, path: "name.$contains" }],
  [
    batch(removeMatches({ $or: [{ name: { $not: { $startsWith: "a" } } }] })),
    {
      _tag: "BatchRefused",
      position: 0,
      reason: { ...badOperator, path: "$or[0].name.$not.$startsWith" }
    }
  ],
  [
    batch({ _tag: "CreateIndex", collection: "a", index: folded }),
    { _tag: "BatchRefused", position: 0, reason: { ...badPath, path: "index.keys[0]" } }
  ],
  [create({ collection: "b", indexes: [suffixes] }), { ...badPath, path: "indexes[0].keys[0]" }]
])("[QA9] language 1 decodes and refuses, and language 2 applies, %j", (op, refusal) => {
  const node = start()
  node.run(create())
  const command = node.entry(op).command!
  assert.strictEqual(Language.of(command.operation), 2)
  assert.strictEqual(CommandCodec.decode(CommandCodec.encode(command))._tag, "Known")
  assert.deepStrictEqual(node.run(op), refusal)
  assert.strictEqual(runLatest(node, op)?._tag, "Written")
})

it("[QA7] text indexes follow updates, and work after a snapshot is restored", () => {
  const node = start()
  runLatest(node, create({ indexes: [folded, suffixes] }))
  node.run(batch(add("1", { name: "Ada" }), add("2", { name: "Bob" })))
  node.run(update("1", { set: { name: "Zoë" } }))
  for (const each of [restored(node), node]) {
    assert.strictEqual(runLatest(each, add("3", { name: "ZOE" }))?._tag, "DuplicateKey")
    runLatest(each, add("4", { name: "ADA" }))
    runLatest(each, removeMatches({ name: { $contains: "oe" } }))
    assert.deepStrictEqual(each.ids(), { a: ["2", "4"] })
  }
})

const words = { name: "words", keys: ["name.$words"] }
const sparse = { name: "sparse", keys: ["org", "code.$sparse"], unique: true }

it.each<[Op, string]>([
  [removeMatches({ $search: { text: "a", fields: ["name"] } }), "it is not an operator on filters"],
  [removeMatches({ name: { $folded: "a" } }), badOperator.issue],
  [{ ...removeMatches({}), sort: [["name.$folded", 1]] } as Op, badPath.issue],
  [{ _tag: "CreateIndex", collection: "a", index: words }, badPath.issue],
  [create({ collection: "b", indexes: [sparse] }), badPath.issue]
])("[TX8] language 3 decodes and refuses, and language 4 applies, %j", (op, issue) => {
  const node = new Node({ ...empty, language: 4 })
  node.run(create())
  const entry = node.entry(op, system, 3)
  assert.strictEqual(Language.of(entry.command!.operation), 4)
  assert.strictEqual(CommandCodec.decode(CommandCodec.encode(entry.command!))._tag, "Known")
  assert.include(node.apply(entry).result, { issue })
  assert.strictEqual(node.apply(node.entry(op, system, 4)).result?._tag, "Written")
})

it("[TX7] a unique index exempts what lacks a $sparse path, also after a snapshot", () => {
  const first = new Node({ ...empty, language: 4 })
  first.apply(first.entry(create({ indexes: [sparse, words] }), system, 4))
  const all = [
    { org: 1 },
    { org: 1, code: null },
    { org: 1, code: [] },
    { org: 1, code: 0 },
    { code: 0 }
  ]
  const addAll = (node: Node, id: string) =>
    all.map((fields, at) => runLatest(node, add(id + at, fields))?._tag === "Written")
  assert.notInclude(addAll(first, "a"), false)
  for (const node of [restored(first), first])
    assert.deepStrictEqual(addAll(node, "b"), [true, true, true, false, false])
})

const restored = (node: Node) => {
  const decoder = Snapshot.makeDecoder()
  for (const chunk of Snapshot.encode(node.state, { cluster: "c", term: 0, members: [] }))
    decoder.push(chunk)
  const decoded = decoder.finish()
  if (decoded._tag !== "State") assert.fail(JSON.stringify(decoded))
  assert.strictEqual(digest(decoded.state), digest(node.state))
  return new Node(decoded.state)
}
