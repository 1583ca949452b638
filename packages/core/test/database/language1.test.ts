import { applyBatch } from "@distri/store/apply/apply"
import { empty } from "@distri/store/state/State"
import { assert, it } from "@effect/vitest"
import { mayBeInexact } from "../../src/database/node/internal/legacy/language1.ts"

const [collection, large] = ["c", 2 ** 52]
const document = {
  _id: "1",
  large,
  nested: { large },
  list: [{ large: 1 }, { large }],
  empty: null
}
const { state } = applyBatch(
  empty,
  [
    { _tag: "CreateCollection", collection },
    { _tag: "AddDocument", collection, document }
  ].map((operation, at): any => ({
    index: at + 1,
    time: 1,
    command: { language: 1, sender: { _tag: "System" }, operation }
  }))
)

it.each([
  ["large", true],
  ["nested.large", true],
  ["list.1.large", true],
  ["list.0.large", false],
  ["nested.missing.large", false],
  ["empty.large", false],
  ["nested.constructor", false]
])("an increment of %s needs language 2: %s", (path, expected) => {
  const update = { _tag: "UpdateDocument", collection, id: "1", inc: { [path]: 1 } } as const
  assert.strictEqual(mayBeInexact(state, update), expected)
})
