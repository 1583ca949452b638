/** The settings of the stage that `--mode` names. Vitest takes its `--tags-filter` only from the command line. */
import { join } from "node:path"
import { defineConfig } from "vitest/config"
import base from "../../vitest.config.ts"
import { type Stage, stages } from "./stages.ts"

export default defineConfig(({ mode }) => {
  if (!Object.hasOwn(stages, mode))
    throw new Error(`--mode takes one of ${Object.keys(stages).join(", ")}`)
  const stage = mode as Stage
  return {
    root: join(import.meta.dirname, "../.."),
    test: {
      ...base.test,
      // Quick tests end before most of TurboFan's work pays off. V8's default is 3,000 calls.
      ...(stage === "first" && { execArgv: ["--invocation-count-for-turbofan=30000"] }),
      provide: { ...base.test!.provide, stage },
      silent: "passed-only",
      reporters: ["./scripts/stages/summary.ts", "./scripts/checkRules.ts"]
    }
  }
})
