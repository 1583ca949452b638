/**
 * Checks all output against recorded traces: this project's, and those of etcd-io/raft if they are in
 * DISTRI_RAFT_TRACES or the default folder.
 */
import { assert, describe, it } from "@effect/vitest"
import { existsSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { defaultFolder, traceFiles } from "./folder.ts"
import { describeDifference, runTrace } from "./Report.ts"

const own = fileURLToPath(new URL("../traces", import.meta.url))
const named = process.env["DISTRI_RAFT_TRACES"]
const reference = named ?? defaultFolder

const runAll = (folder: string): void => {
  const files = traceFiles(folder)
  it("has files", () => assert.isAbove(files.length, 0))
  for (const file of files) {
    it(`produces the expected output in ${file.path}`, () => {
      const { difference, passed, total } = runTrace(file.text())
      const place = `${file.path}:${difference?.line}: ${difference?.command}`
      assert.isUndefined(difference, difference && `${place}\n${describeDifference(difference)}`)
      assert.strictEqual(passed, total)
    })
  }
}

describe("traces of etcd-io/raft", () => {
  // An explicitly named folder must exist. The default folder is optional.
  if (named !== undefined || existsSync(reference)) runAll(reference)
  else
    it.skip("(skipped without the folder that DISTRI_DATA or DISTRI_RAFT_TRACES names)", () => {})
})

describe("traces of this project", () => runAll(own))
