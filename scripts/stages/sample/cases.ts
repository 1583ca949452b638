/** The input of `stages.test.ts`: a test of each kind. */
import { assert, it, type TestContext } from "vitest"
import { long, tagged } from "../../../packages/harness/tags.ts"

const hasTags =
  (...tags: Array<string>) =>
  ({ task }: TestContext) =>
    assert.deepEqual(task.tags, tags)

const onBothEngines = (name: string) => {
  for (const engine of ["memory", "disk"]) it(`${name}, ${engine}`, hasTags("long"))
}

it("quick", hasTags())
long(onBothEngines)("slow, through a fixture")
it("quick, after a slow one", hasTags())
it("slow", { tags: "long" }, hasTags("long"))
it("end to end", { tags: ["long", "e2e"] }, hasTags("long", "e2e"))
it("without its prerequisite", ({ skip }) => skip("needs a server"))
tagged(["long", "repeat"], it)("a repeat", () => assert.fail("on purpose"))
tagged(["long", "repeat"], it)("a hang", () => new Promise(() => {}))
