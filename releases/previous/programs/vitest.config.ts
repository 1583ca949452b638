import { defineConfig } from "vitest/config"

export default defineConfig({
  test: {
    // Each file would load Distri again.
    isolate: false,
    silent: "passed-only",
    maxWorkers: 2,
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // A correct simulation can take minutes on a busy machine.
    testTimeout: 600_000
  }
})
