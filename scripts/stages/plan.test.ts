import { assert, it } from "vitest"
import { stagesOf } from "./plan.ts"

const cloud = "packages/core/test/cloud/Limit.test.ts"

it.for([
  ["the first seed of a rule", cloud, ["[AB1] seed 1", "[AB1] seed 2"], ["first", "second"]],
  ["a test that adds a rule", cloud, ["[AB1]", "[AB1] [AB2]"], ["first", "first"]],
  ["no test without a rule", cloud, ["a case"], ["second"]],
  ["the next test after a slow one", cloud, ["[AB1] @long", "[AB1]"], ["second", "first"]],
  ["no repeat", cloud, ["[AB1] @long @repeat", "[AB1]"], ["repeats", "first"]],
  ["no test of others' data", cloud, ["[AB1] DISTRI_DATA", "[AB1]"], ["second", "first"]],
  ["all of a pure package", "packages/store/test/a.test.ts", ["a", "b"], ["first", "first"]],
  ["all of a pure folder", "packages/core/test/pure/a.test.ts", ["a"], ["first"]]
] as const)("the first stage has %s", ([, file, names, expected]) =>
  assert.deepEqual(stagesOf(file, names), [...expected])
)

it.each(["[CL1] slow @Long", "again @Repeat", "[CL1] @longpoll", "[cl1] a rule", "[CL1, CL2] two"])(
  "refuses the slip %#",
  (name) => assert.throws(() => stagesOf("packages/core/test/A.test.ts", [name]), "has a slip")
)
