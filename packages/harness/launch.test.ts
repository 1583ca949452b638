import { assert, expect, it } from "@effect/vitest"
import { launch } from "./launch.ts"

it("finds each match once, and reports an early end with the output", async () => {
  const { printed } = launch("sh", ["-c", "echo a1 a2; exit 3"])
  assert.strictEqual((await printed(/a\d/))[0], "a1")
  assert.strictEqual((await printed(/a\d/))[0], "a2")
  await expect(printed(/a\d/)).rejects.toThrow(/ended \(status 3\).*\na1 a2/)
})

it("stops a process with its signal, and tells why one did not start", async () => {
  assert.strictEqual(
    await launch("sleep", ["60"], { stopSignal: "SIGINT" }).stop(),
    "signal SIGINT"
  )
  assert.include(await launch("./no-such-program", []).stop(), "ENOENT")
})
