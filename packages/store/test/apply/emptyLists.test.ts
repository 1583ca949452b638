/** Empty lists under a unique index, before and from language 4. */
import { assert, it } from "@effect/vitest"
import { digest } from "../../src/state/Digest.ts"
import * as State from "../../src/state/State.ts"
import { add, batch, create, Node, type Op, system, update } from "../model/node.ts"
import { bytesOf, restored } from "../snapshot/states.ts"

const indexOn = (...keys: Array<string>) => ({ name: "u", keys, unique: true })
const unique = (...keys: Array<string>) => create({ indexes: [indexOn(...keys)] })
const first = add("x", { p: [] })

/** The tag of the last operation's result. */
const outcomeOf = (language: number, operations: ReadonlyArray<Op>) => {
  const node = new Node({ ...State.empty, language })
  const apply = (op: Op) => node.apply(node.entry(op, system, 2)).result!
  for (const op of operations.slice(0, -1)) assert.strictEqual(apply(op)._tag, "Written")
  const result = apply(operations.at(-1)!)
  assert.deepStrictEqual(digest(restored(bytesOf(node.state))), digest(node.state))
  return result._tag === "BatchRefused" ? result.reason._tag : result._tag
}

const withList = [unique("p"), first, add("y", { p: [1] })]

it.each<[string, ...Array<Op>]>([
  ["an add", unique("p"), first, add("y", { p: [] })],
  ["a set", unique("p"), first, add("y"), update("y", { set: { p: [] } })],
  ["a replace", ...withList, update("y", { replace: { p: [] } })],
  ["a pull", ...withList, update("y", { pull: { p: 1 } })],
  ["a pop", ...withList, update("y", { pop: { p: 1 } })],
  ["a min", ...withList, update("y", { min: { p: [] } })],
  ["a max", unique("p"), first, add("y"), update("y", { max: { p: [] } })],
  ["a rename", unique("p"), first, add("y", { q: [] }), update("y", { rename: { q: "p" } })],
  ["a batch", unique("p"), batch(first, add("y", { p: [] }))],
  ["a batch that creates its collection", batch(unique("p"), first, add("y", { p: [] }))],
  ["a list in a list", unique("o.p"), add("x", { o: [{ p: [] }] }), add("y", { o: [{ p: [] }] })],
  ["the first of two paths", unique("p", "t"), first, add("y", { p: [], t: null })],
  ["the last of two paths", unique("t", "p"), first, add("y", { p: [] })],
  [
    "an unset of the other path",
    unique("t", "p"),
    first,
    add("y", { t: 1, p: [] }),
    update("y", { unset: ["t"] })
  ],
  [
    "a new index",
    batch(create(), first, add("y", { p: [] })),
    { _tag: "CreateIndex", collection: "a", index: indexOn("p") }
  ],
  [
    "a new definition",
    batch(create(), first, add("y", { p: [] })),
    { _tag: "AlterCollection", collection: "a", indexes: [indexOn("p")] }
  ]
])("[ST23] a second empty list needs language 4: %s", (_, ...operations) => {
  assert.deepStrictEqual(outcomeOf(3, operations), "DuplicateKey")
  assert.deepStrictEqual(outcomeOf(4, operations), "Written")
})

it.each<[string, string, ...Array<Op>]>([
  ["the first empty list", "Written", unique("p"), add("y"), first],
  [
    "an update of its document",
    "Written",
    unique("p"),
    first,
    update("x", { set: { p: [], n: 1 } })
  ],
  [
    "one that moves",
    "Written",
    ...withList,
    batch(update("x", { set: { p: [2] } }), update("y", { set: { p: [] } }))
  ],
  ["an element of another", "DuplicateKey", ...withList, add("z", { p: [1, 2] })],
  [
    "a batch with a real duplicate",
    "DuplicateKey",
    ...withList,
    batch(add("v", { p: [] }), add("z", { p: [1] }))
  ],
  // As for a missing field, which is exempt only if all paths are.
  [
    "a value at the other path",
    "DuplicateKey",
    unique("t", "p"),
    add("x", { t: 1, p: [] }),
    add("y", { t: 1, p: [] })
  ]
])("[ST23] the language makes no difference for %s", (_, tag, ...operations) => {
  for (const language of [3, 4]) assert.deepStrictEqual(outcomeOf(language, operations), tag)
})
