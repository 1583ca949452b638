import { assert, it } from "@effect/vitest"
import * as Raft from "@distri/raft"
import { bugs, isBugName } from "./bugs.ts"
import { patched } from "./patch.ts"
import { sourcesWith, withBugs } from "./withBugs.ts"

const loadRaft = () => import("@distri/raft")

it("the patches of each bug match the source, alone and with all others", () => {
  const names = Object.keys(bugs).filter(isBugName)
  for (const name of names) assert.isNotEmpty(sourcesWith([name]))
  assert.isNotEmpty(sourcesWith(names))
})

it.each([
  ["no such text", "0 times"],
  ["before", "times"]
])("a patch of %j does not match", (before, message) => {
  assert.throws(() => patched(import.meta.dirname, [["patch.ts", before, ""]]), message)
})

it("copies only the modules that lead to a bug, and leaves later imports alone", async () => {
  const broken = await withBugs(["voteTwice"], loadRaft)
  assert.notStrictEqual(broken.step, Raft.step)
  assert.strictEqual(broken.InvariantViolation, Raft.InvariantViolation)
  assert.strictEqual((await loadRaft()).step, Raft.step)
})
