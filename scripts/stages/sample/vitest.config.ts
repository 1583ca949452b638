/** The settings of a stage, for `cases.ts` alone. */
import { defineConfig } from "vitest/config"
import ofStage from "../vitest.config.ts"

export default defineConfig((environment) => {
  const { projects: _, ...common } = ofStage(environment).test!
  const include = ["scripts/stages/sample/cases.ts"]
  const provide = { ...common.provide, hangMs: 0 }
  return { test: { ...common, include, provide, reporters: ["./scripts/stages/summary.ts"] } }
})
