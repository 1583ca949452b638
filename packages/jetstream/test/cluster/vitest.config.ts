/** The tests that need three nats-servers, and take minutes: `pnpm check jetstream`. */
import { defineConfig } from "vitest/config"
import base from "../../../../vitest.config.ts"

const { projects: _, ...common } = base.test!

export default defineConfig({
  test: {
    ...common,
    include: ["packages/jetstream/test/cluster/*.check.ts"],
    hideSkippedTests: true,
    maxConcurrency: 3,
    maxWorkers: 1,
    reporters: "verbose",
    provide: { hangMs: 180_000 }
  }
})
