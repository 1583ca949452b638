// @module-tag long
/** Runs `Sim.check` on the code of the guides, so that no page teaches a pattern that the check rejects. */
import { assert, it } from "@effect/vitest"
import type { CloudNodeOptions } from "distri"
import { Sim } from "distri/simulation"
import { Effect, Layer } from "effect"
import { globSync } from "node:fs"
import { afterAll } from "vitest"
import { type Intermediary, Witness } from "../../packages/functions/src/node/Inspection.ts"
import { type Guide, guides, unchecked } from "./check/guides.ts"
import { batches } from "./schedules.ts"

// Test files share modules, and `schedules.test.ts` expects no earlier batches.
afterAll(() => void batches.splice(0))

it("checks every file, or has a reason not to", () => {
  const files = globSync("**/*.{ts,mjs}", {
    cwd: import.meta.dirname,
    // `page` has browser code.
    exclude: ["node_modules/**", "dist/**", "check/**", "page/**", "**/*.test.ts"]
  })
  assert.sameMembers(files, [...Object.keys(guides), ...Object.keys(unchecked)])
})

it.effect.each(Object.keys(guides))("%s passes the check", (file) =>
  Effect.gen(function* () {
    const { app, neverSucceeds = [], runs = [], ...options } = guides[file]!
    const succeeded = new Set<string>()
    // An even seed has a single node.
    const report = yield* Sim.check(recording(app, succeeded), { ...options, seeds: [2] })
    assert.sameMembers([...report.neverSucceeded], [...neverSucceeds])
    assert.includeMembers([...succeeded], [...runs])
  })
)

/** Adds the name of each handler that succeeds to `succeeded`. The check's coverage counts only services. */
const recording = (app: Guide["app"], succeeded: Set<string>) => {
  const node = typeof app === "function" ? app : app.node
  const witness = Effect.map(Witness, (inner) => {
    const handler: Intermediary = (name, ...call) =>
      Effect.tap(inner!.handler(name, ...call), () => Effect.sync(() => succeeded.add(name)))
    return { ...inner!, handler }
  })
  return (options: CloudNodeOptions) => Layer.provide(node(options), Layer.effect(Witness, witness))
}
