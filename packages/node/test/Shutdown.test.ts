import { assert, it } from "@effect/vitest"
import * as childProcess from "node:child_process"
import { on, once } from "node:events"
import { setTimeout as sleep } from "node:timers/promises"
import { fileURLToPath } from "node:url"

const start = async () => {
  const file = fileURLToPath(new URL("endsSlowly.ts", import.meta.url))
  const child = childProcess.spawn(process.execPath, [file], {
    stdio: ["ignore", "pipe", "ignore", "ipc"]
  })
  await once(child, "message")
  return child
}

it("a process with closed output shuts down gracefully, and immediately on a second signal", async () => {
  const child = await start()
  try {
    child.stdout!.destroy()
    for (let said = 0; said < 50; said += 1) await once(child, "message")
    const ended = once(child, "exit")
    child.kill("SIGINT")
    // `once` would miss a message that arrives in the same tick as the previous one.
    for await (const [word] of on(child, "message")) if (word === "ending") break
    while (child.exitCode === null) {
      child.kill("SIGINT")
      await Promise.race([ended, sleep(100)])
    }
    assert.strictEqual(child.exitCode, 130)
  } finally {
    child.kill("SIGKILL")
  }
}, 60_000)
