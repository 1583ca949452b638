import { assert, describe, it } from "@effect/vitest"
import { InvariantViolation } from "../../src/invariant.ts"
import { Log } from "../../src/log/Log.ts"
import { entries, logOf, snapshot } from "./entries.ts"
import { withBugs } from "../../../harness/mutants/withBugs.ts"

const fresh = snapshot(0, 0)

/** Index 5 holds an entry of leader A, then of C, then A's again; each is a batch in flight. */
const returningTerms = (Build: typeof Log): Log => {
  const log = new Build({ snapshot: snapshot(4, 1), entries: [], commit: 0 })
  log.maybeAppend(4, 1, entries(5, 2))
  log.submitBatch(1)
  log.maybeAppend(4, 1, entries(5, 3))
  log.submitBatch(2)
  log.maybeAppend(4, 1, entries(5, 2))
  log.submitBatch(3)
  return log
}

describe("Durability", () => {
  it("[RA9] confirming a write of replaced entries does not make them durable, even if the terms match again", () => {
    const log = returningTerms(Log)
    const seen = [1, 2, 3].map((batch) => {
      log.onPersisted(batch)
      return log.durable
    })
    assert.deepStrictEqual(seen, [4, 4, 5])
  })

  it("[RA9] the broken build accepts the stale confirmation", async () => {
    const broken = await withBugs(["staleStorageAnswer"], () => import("../../src/log/Log.ts"))
    const log = returningTerms(broken.Log)
    log.onPersisted(1)
    assert.strictEqual(log.durable, 5)
  })

  it("a truncation counts before it is handed out", () => {
    const log = logOf(fresh, 1, 1, 1)
    log.append(entries(4, 1, 1))
    log.submitBatch(1)
    log.maybeAppend(2, 1, entries(3, 2, 2, 2))
    assert.strictEqual(log.durable, 2)
    log.onPersisted(1)
    assert.strictEqual(log.durable, 2)
    assert.deepStrictEqual(log.submitBatch(2), {
      truncateFrom: 3,
      entries: entries(3, 2, 2, 2),
      snapshot: undefined
    })
    log.onPersisted(2)
    assert.strictEqual(log.durable, 5)
  })

  it("a batch has the lowest truncation index, and each entry once", () => {
    for (const { appends, truncateFrom, from, terms } of [
      { appends: [], truncateFrom: undefined, from: 6, terms: [] },
      { appends: [[5, 1, 2]], truncateFrom: undefined, from: 6, terms: [2] },
      // Truncated again before the entries were in a batch, so the disk never had them.
      {
        appends: [
          [5, 1, 2, 2],
          [5, 1, 3]
        ],
        truncateFrom: undefined,
        from: 6,
        terms: [3]
      },
      { appends: [[4, 1, 2]], truncateFrom: 5, from: 5, terms: [2] },
      { appends: [[1, 1, 2]], truncateFrom: 2, from: 2, terms: [2] },
      {
        appends: [
          [3, 1, 2, 2],
          [2, 1, 3],
          [3, 3, 4]
        ],
        truncateFrom: 3,
        from: 3,
        terms: [3, 4]
      },
      {
        appends: [
          [2, 1, 2, 2],
          [4, 2, 3],
          [3, 2, 4]
        ],
        truncateFrom: 3,
        from: 3,
        terms: [2, 4]
      }
    ]) {
      const log = logOf(fresh, 1, 1, 1)
      log.append(entries(4, 1, 1))
      assert.deepStrictEqual(log.submitBatch(1).entries, entries(4, 1, 1))
      for (const [prev, term, ...sent] of appends) {
        log.maybeAppend(prev!, term!, entries(prev! + 1, ...sent))
      }
      assert.strictEqual(log.hasUnpersisted, terms.length > 0)
      const change = { truncateFrom, entries: entries(from, ...terms), snapshot: undefined }
      assert.deepStrictEqual(log.unpersisted(), terms.length > 0 ? change : undefined)
      assert.deepStrictEqual(log.submitBatch(2), change)
      assert.isFalse(log.hasUnpersisted)
    }
  })

  it("one confirmation covers all earlier batches, including empty ones", () => {
    const log = logOf(fresh, 1)
    log.append(entries(2, 1))
    log.submitBatch(1)
    log.submitBatch(2)
    log.append(entries(3, 1))
    log.submitBatch(3)
    log.onPersisted(2)
    assert.strictEqual(log.durable, 2)
    log.onPersisted(3)
    assert.strictEqual(log.durable, 3)
  })

  it("a received snapshot discards the pending truncation and unwritten entries", () => {
    const log = logOf(fresh, 1, 1, 1)
    log.commitTo(1)
    log.maybeAppend(1, 1, entries(2, 2, 2, 2))
    const received = snapshot(9, 3)
    log.restore(received)
    assert.deepStrictEqual(log.submitBatch(1), {
      truncateFrom: undefined,
      entries: [],
      snapshot: received
    })
    log.maybeAppend(9, 3, entries(10, 3, 3))
    log.submitBatch(2)
    log.maybeAppend(10, 3, entries(11, 4))
    assert.strictEqual(log.durable, 1)
    assert.strictEqual(log.onPersisted(2), received)
    assert.strictEqual(log.durable, 10)
    assert.strictEqual(log.submitBatch(3).truncateFrom, 11)
  })

  it("[RA11] a batch that is not in flight cannot become durable", () => {
    const log = logOf(fresh, 1)
    assert.throws(() => log.onPersisted(1), InvariantViolation, "RA11")
    log.submitBatch(1)
    log.onPersisted(1)
    log.submitBatch(2)
    assert.throws(() => log.onPersisted(1), InvariantViolation, "RA11")
    const other = logOf(fresh, 1)
    other.submitBatch(1)
    assert.throws(() => other.onPersisted(2), InvariantViolation, "RA11")
    const twice = logOf(fresh, 1)
    twice.submitBatch(1)
    assert.throws(() => twice.submitBatch(1), InvariantViolation, "RA11")
  })
})
