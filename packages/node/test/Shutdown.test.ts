// @module-tag long
// @module-tag e2e
import { assert, it } from "@effect/vitest"
import { on } from "node:events"
import { setTimeout as sleep } from "node:timers/promises"
import { fileURLToPath } from "node:url"
import { launch } from "../../harness/launch.ts"

it("a process with closed output shuts down gracefully, and immediately on a second signal", async () => {
  const file = fileURLToPath(new URL("endsSlowly.ts", import.meta.url))
  const { child, ended, nextMessage, stop } = launch(process.execPath, [file], {
    stdio: ["ignore", "pipe", "ignore", "ipc"]
  })
  try {
    await nextMessage()
    child.stdout!.destroy()
    for (let said = 0; said < 50; said += 1) await nextMessage()
    child.kill("SIGINT")
    // `nextMessage` would miss a message that arrives in the same tick as the previous one.
    for await (const [word] of on(child, "message")) if (word === "ending") break
    while (child.exitCode === null) {
      child.kill("SIGINT")
      await Promise.race([ended, sleep(100)])
    }
    assert.strictEqual(child.exitCode, 130)
  } finally {
    await stop()
  }
})
