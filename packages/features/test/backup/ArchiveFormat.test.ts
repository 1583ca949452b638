/**
 * `format-1` has the storage of a simulated cloud with a gap, idle segments and a restore, and the digests that its
 * node had. Never regenerate it.
 */
// @module-tag long
import { digest } from "@distri/store/state/Digest"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { readFileSync } from "node:fs"
import { replay } from "../../src/backup/Replay.ts"
import * as Archive from "../../src/backup/Archive.ts"
import { MemoryBucket } from "@distri/database/protocol/storage/MemoryBucket"
import { find } from "../../src/backup/pure/RestorePoints.ts"

it.effect("[CB22] a stored archive of format 1 gives the digests that its clouds had", () =>
  Effect.gen(function* () {
    const { objects, storage } = new MemoryBucket()
    for (const { base64, key, modifiedMs } of read("objects"))
      objects.set(key, { bytes: new Uint8Array(Buffer.from(base64, "base64")), modifiedMs })
    const archive = yield* Archive.read(storage)
    for (const { digest: expected, history, version } of read("moments")) {
      const target = find(archive, version && { version }, history)
      if ("issue" in target) return assert.fail(target.issue)
      assert.strictEqual(digest((yield* replay(storage, target)).state), expected)
    }
  })
)

const read = (name: string) =>
  JSON.parse(readFileSync(`${import.meta.dirname}/format-1/${name}.json`, "utf8"))
