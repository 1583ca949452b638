import { assert, it } from "@effect/vitest"
import { gaps, type Range } from "../../src/backup/pure/LogArchive.ts"

const range = (from: number, to: number) =>
  ({ chain: {}, from: { index: from, time: 5 }, to: { index: to, time: 5 } }) as Range

it("[CB9] missing versions are a gap even if the log's time has stood still", () => {
  assert.deepStrictEqual(gaps([range(9, 12), range(1, 7)]), [{ fromMs: 5, toMs: 5 }])
  assert.isEmpty(gaps([range(8, 12), range(1, 7)]))
})
