/** Runs the tests of one stage of `plan.ts`: `vitest run -c scripts/stages/vitest.config.ts --mode first`. */
import { join } from "node:path"
import { defineConfig } from "vitest/config"
import base from "../../vitest.config.ts"
import { type Stage, stages } from "./plan.ts"

const root = join(import.meta.dirname, "../..")

/** What the name of a test tells. Vitest then runs no hook of a suite that is left out as a whole. */
const names: Record<Stage, RegExp> = {
  first: /^(?![^]*@(long|repeat))/,
  second: /^(?![^]*@repeat)/,
  repeats: /@repeat/
}

export default defineConfig(({ mode }) => {
  const stage = stages.find((one) => one === mode)
  if (stage === undefined) throw new Error(`--mode takes one of ${stages.join(", ")}`)
  return {
    root,
    test: {
      ...base.test,
      // A slow test starts several processes, which need the processors.
      ...(stage !== "first" && { maxWorkers: "100%" }),
      testNamePattern: names[stage],
      provide: { stage },
      setupFiles: [join(import.meta.dirname, "select.ts")],
      silent: "passed-only",
      reporters: ["minimal", "./scripts/stages/summary.ts", "./scripts/checkRules.ts"]
    }
  }
})
