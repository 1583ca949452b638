/** The command `distri` as a user runs it. What needs a cloud is in `hosts/`. */
// @module-tag long
// @module-tag e2e
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { execFile, spawnSync } from "node:child_process"
import * as fs from "node:fs"
import { tmpdir } from "node:os"
import * as path from "node:path"
import * as FreePorts from "../../harness/FreePorts.ts"

const [unused] = await Effect.runPromise(FreePorts.find(1))
const file = path.resolve(import.meta.dirname, "../src/bin.ts")

/** Runs `distri LINE` with this key. */
const distri = (line: string, DISTRI_KEY?: string) =>
  new Promise<{ readonly status: number; readonly stdout: string; readonly stderr: string }>(
    (resolve) =>
      execFile(
        process.execPath,
        [file, ...line.split(" ")],
        { env: { ...process.env, DISTRI_KEY, DISTRI_NODES: unused } },
        (error, stdout, stderr) =>
          resolve({ status: error === null ? 0 : Number(error.code), stdout, stderr })
      )
  )

it("makes a client's key, and prints nothing else: it may go into a file", async () => {
  const folder = fs.mkdtempSync(path.join(tmpdir(), "distri-key-"))
  try {
    const key = path.join(folder, "cloud.key")
    fs.writeFileSync(key, Buffer.alloc(32, 7).toString("base64"), { mode: 0o600 })
    const made = await distri("client web", key)
    assert.match(made.stdout, /^-----BEGIN PRIVATE KEY-----\n[^]*-----END CERTIFICATE-----\n$/)
    assert.deepEqual([made.status, made.stderr], [0, ""])
    const client = await distri("client other", made.stdout)
    assert.match(client.stderr, /is the key of the client web; only the cloud key can sign/)
  } finally {
    fs.rmSync(folder, { recursive: true })
  }
})

it.runIf(fs.existsSync("/dev/full"))("fails with a message if its output cannot be written", () => {
  const full = fs.openSync("/dev/full", "w")
  const { status, stderr } = spawnSync(process.execPath, [file, "db", "import", "a", "--dry-run"], {
    input: "{}",
    stdio: ["pipe", full, "pipe"]
  })
  fs.closeSync(full)
  assert.match(String(stderr), /error: the output is incomplete: ENOSPC/)
  assert.strictEqual(status, 1)
})

it("prints an error as one line, and exits with status 1", async () => {
  const wrong: ReadonlyArray<readonly [line: string, says: RegExp]> = [
    ["client web", /DISTRI_KEY is not set/],
    ["clint web", /Did you mean this\? client/],
    ["refuse web", /client\/web for the client web, node\/b for the node b/],
    ["ready", new RegExp(`${unused}: nothing listens there`)]
  ]
  await Promise.all(
    wrong.map(async ([line, says]) => {
      const { status, stderr, stdout } = await distri(line)
      assert.match(stderr, says)
      assert.deepStrictEqual([stderr.trimEnd().split("\n").length, stdout, status], [1, "", 1])
    })
  )
})
