import { assert, it } from "@effect/vitest"
import * as Footprint from "../../src/state/Footprint.ts"
import { ofKey } from "../../src/state/resultFingerprints.ts"
import * as Fingerprint from "../../src/value/Fingerprint.ts"
import { LogTime } from "../../src/value/LogIndex.ts"
import { at } from "./documents.ts"

it.each(["a", "é", "語", "𝄞"])(
  "[ST1] an outcome of any length that ends in %s is hashed as its text",
  (last) => {
    const aroundTheBuffer = Array.from({ length: 32 }, (_, less) => 2 ** 16 - less)
    for (const length of [0, 100, 101, ...aroundTheBuffer]) {
      const outcome = "x".repeat(length) + last
      const result = { _tag: "Written", version: at(7), matched: 0, modified: 0 } as const
      const mutation = { position: 1, seq: 2, outcome }
      const stored = { index: at(7), time: LogTime.make(8), fingerprint: 9, result, mutation }
      assert.strictEqual(ofKey("k", stored), Fingerprint.of(`7 8 9 7 0 0  1 2 k ${outcome}`))
      assert.strictEqual(Footprint.ofKey(stored), 20 + (last > "ÿ" ? 2 : 1) * outcome.length)
    }
  }
)
