/** Runs tests and examples of the other packages on PostgreSQL, which takes minutes: `pnpm check on-postgres`. */
import { defineConfig } from "vitest/config"
import base from "../../../../vitest.config.ts"

const { projects: _, ...common } = base.test!

export default defineConfig({
  test: {
    ...common,
    include: ["packages/postgres/test/programs/*.check.ts"],
    hideSkippedTests: true,
    maxConcurrency: 3,
    maxWorkers: 1,
    reporters: "verbose"
  }
})
