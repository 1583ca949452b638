/**
 * The quick checks of the second release. `scripts/release/checkReleases.ts` also runs its programs and checks
 * its types, against the packed package.
 */
import { execFile } from "node:child_process"
import { readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { join } from "node:path"
import { promisify } from "node:util"
import { assert, it } from "vitest"
import * as NatsCluster from "../packages/jetstream/test/NatsCluster.ts"
import { skipOrFail } from "../packages/node/test/missingProgram.ts"

/** The nodes would read `DISTRI_DATA` as their data folder. */
const env = { ...process.env, DISTRI_DATA: undefined, NATS_SERVER: NatsCluster.installed?.command }

/** The last line that a program prints. One that fails throws with all of them. */
const lastLine = (file: string, ...args: ReadonlyArray<string>) =>
  promisify(execFile)(process.execPath, [join(import.meta.dirname, "2026-12-26", file), ...args], {
    env
  }).then(
    ({ stdout }) => stdout.trimEnd().split("\n").at(-1)!,
    ({ message, stdout }) => assert.fail(`${message}${stdout}`)
  )

/** Resolves from inside the package, because this folder does not depend on all of them. */
const resolves = (subpath: string) => {
  const [, name = ""] = subpath.split("/")
  try {
    createRequire(join(import.meta.dirname, "../packages", name, "package.json")).resolve(subpath)
    return true
  } catch {
    return false
  }
}

it.concurrent("the archives open, with every document as it was", async () => {
  const archives = ["keys", "three", "backup", "export", "peers", "workflows"]
  assert.match(await lastLine("format/open.ts", ...archives), /^ok /)
}, 180_000)

it.concurrent("the archive of a nats-server opens", async (context) => {
  if (NatsCluster.installed === undefined) skipOrFail(context, NatsCluster.notInstalled)
  assert.match(await lastLine("format/open.ts", "jetstream"), /^ok jetstream/)
}, 180_000)

it.concurrent("every name is still exported", async () => {
  assert.match(await lastLine("api/names.ts"), /^ok /)
})

it("every subpath of the separate packages still resolves", () => {
  const list = readFileSync(join(import.meta.dirname, "2026-12-26.subpaths.txt"), "utf8")
  const gone = list
    .trim()
    .split("\n")
    .filter((subpath) => !resolves(subpath))
  assert.deepStrictEqual(gone, [], "a module that moves keeps its subpath by a line in `exports`")
})
