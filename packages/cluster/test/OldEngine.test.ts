/** Repeats the tests of runs in a cloud that keeps the way back to 0.1.0, and so has Effect's engine. */
// @module-tag long
import { describe } from "@effect/vitest"
import { Effect } from "effect"
import { runner } from "../../harness/simulated.ts"
import { Language } from "./runners.ts"

const files = ["Deploys", "Operator", "Retention"]
const isOfRuns = /(?<!cron )\b(runs?|activity|workflow)\b/

describe("[WF46] with `language: 3`", async () => {
  const { register } = runner
  runner.register = (name, test) => {
    if (isOfRuns.test(name)) register(name, () => Effect.provideService(test(), Language, 3))
  }
  // The query loads a file anew, if this process has run it already.
  for (const file of files) await import(`./${file}.test.ts?old`)
  runner.register = register
})
