import { assert, it } from "@effect/vitest"
import * as Portable from "@distri/store/value/Sha256"
import * as Sha256 from "../../src/base/sha256.ts"

it("the hash of the platform is that of every platform, of pieces too", () => {
  const bytes = Uint8Array.from({ length: 1000 }, (_, at) => at)
  const expected = Portable.make()
  expected.update(bytes)
  const digest = expected.digest()
  for (const cut of [0, 1, 64, 999]) {
    const hash = Sha256.make()
    hash.update(bytes.subarray(0, cut))
    hash.update(bytes.subarray(cut))
    assert.deepStrictEqual(hash.digest(), digest)
  }
})
