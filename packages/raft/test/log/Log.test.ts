import { assert, describe, it } from "@effect/vitest"
import { InvariantViolation } from "../../src/invariant.ts"
import { entries, logOf, snapshot, termsOf } from "./entries.ts"
import { withBugs } from "../../../harness/mutants/withBugs.ts"

const fresh = snapshot(0, 0)

describe("Log, entries of a leader", () => {
  it("[RA3] appends after a matching entry, and truncates only at a conflict", () => {
    for (const { prev, sent, answer, terms } of [
      // Another term at that index, or nothing there.
      { prev: [3, 2], sent: [4], answer: undefined, terms: [1, 2, 3] },
      { prev: [4, 3], sent: [4], answer: undefined, terms: [1, 2, 3] },
      // Nothing new.
      { prev: [3, 3], sent: [], answer: 3, terms: [1, 2, 3] },
      { prev: [0, 0], sent: [], answer: 0, terms: [1, 2, 3] },
      { prev: [0, 0], sent: [1, 2, 3], answer: 3, terms: [1, 2, 3] },
      { prev: [1, 1], sent: [2], answer: 2, terms: [1, 2, 3] },
      // New entries at the end, some of them known.
      { prev: [3, 3], sent: [4], answer: 4, terms: [1, 2, 3, 4] },
      { prev: [3, 3], sent: [4, 4], answer: 5, terms: [1, 2, 3, 4, 4] },
      { prev: [1, 1], sent: [2, 3, 5], answer: 4, terms: [1, 2, 3, 5] },
      // Conflicts.
      { prev: [2, 2], sent: [4], answer: 3, terms: [1, 2, 4] },
      { prev: [1, 1], sent: [4], answer: 2, terms: [1, 4] },
      { prev: [1, 1], sent: [4, 4], answer: 3, terms: [1, 4, 4] },
      { prev: [1, 1], sent: [2, 4, 4], answer: 4, terms: [1, 2, 4, 4] }
    ] as const) {
      const log = logOf(fresh, 1, 2, 3)
      log.commitTo(1)
      const [index, term] = prev
      assert.strictEqual(log.maybeAppend(index, term, entries(index + 1, ...sent)), answer)
      assert.deepStrictEqual(termsOf(log), terms)
      assert.strictEqual(log.commit, 1)
    }
  })

  it("[RA7] an old message with fewer entries deletes nothing", async () => {
    const log = logOf(fresh, 1, 1)
    log.maybeAppend(2, 1, entries(3, 1, 1, 1))
    assert.strictEqual(log.maybeAppend(2, 1, entries(3, 1)), 3)
    assert.strictEqual(log.lastIndex, 5)
    const build = await withBugs(["truncateOnEveryAppend"], () => import("./entries.ts"))
    const broken = build.logOf(fresh, 1, 1, 1)
    broken.maybeAppend(1, 1, [])
    assert.strictEqual(broken.lastIndex, 1)
    assert.deepStrictEqual(broken.submitBatch(1), {
      truncateFrom: 2,
      entries: [],
      snapshot: undefined
    })
  })

  it("[RA4] throws if a committed entry would be replaced", () => {
    const log = logOf(fresh, 1, 2, 3)
    log.commitTo(2)
    assert.throws(() => log.maybeAppend(1, 1, entries(2, 4)), InvariantViolation, "RA4")
    assert.strictEqual(log.maybeAppend(2, 2, entries(3, 4)), 3)
  })
})

describe("Log, commits", () => {
  it("[RA7] the commit index never goes back, nor above the last entry", () => {
    const log = logOf(fresh, 1, 2, 3)
    log.commitTo(2)
    log.commitTo(1)
    assert.strictEqual(log.commit, 2)
    assert.throws(() => log.commitTo(4), InvariantViolation, "RA7")
  })

  it("[RA6] only an entry of the given term is committed by counting", () => {
    const log = logOf(fresh, 1, 1, 2)
    assert.isFalse(log.maybeCommit(2, 2))
    assert.isFalse(log.maybeCommit(4, 2))
    assert.isTrue(log.maybeCommit(3, 2))
    assert.isFalse(log.maybeCommit(3, 2))
    assert.strictEqual(log.commit, 3)
  })

  it("[RA9] it hands out what is committed and durable, each entry once", () => {
    for (const { handedOut, beforePersist, expected } of [
      { handedOut: 3, beforePersist: true, expected: [4, 5] },
      { handedOut: 4, beforePersist: true, expected: [5] },
      { handedOut: 3, beforePersist: false, expected: [4] },
      { handedOut: 4, beforePersist: false, expected: [] }
    ]) {
      const log = logOf(snapshot(3, 1), 1)
      log.append(entries(5, 1, 1))
      log.commitTo(handedOut)
      log.takeCommittedEntries(true)
      log.commitTo(5)
      assert.strictEqual(log.hasCommittedEntries(beforePersist), expected.length > 0)
      const given = log.takeCommittedEntries(beforePersist)
      assert.deepStrictEqual(
        given.map(({ index }) => index),
        expected
      )
      assert.isFalse(log.hasCommittedEntries(beforePersist))
      assert.deepStrictEqual(log.takeCommittedEntries(beforePersist), [])
    }
  })

  it("[RA7] applied never goes back, nor above what was handed out", () => {
    const log = logOf(fresh, 1, 1, 1)
    log.commitTo(3)
    assert.throws(() => log.appliedTo(1), InvariantViolation, "RA7")
    log.takeCommittedEntries(false)
    log.appliedTo(2)
    assert.throws(() => log.appliedTo(1), InvariantViolation, "RA7")
    log.appliedTo(3)
    assert.strictEqual(log.applied, 3)
  })

  it("[RA16] it knows of a membership change that is committed and not applied", () => {
    // Every fourth entry is a membership change.
    const log = logOf(fresh, 1, 1, 1, 1, 1)
    assert.isFalse(log.hasUnappliedConfChange())
    log.commitTo(5)
    assert.isTrue(log.hasUnappliedConfChange())
    log.takeCommittedEntries(false)
    log.appliedTo(3)
    assert.isTrue(log.hasUnappliedConfChange())
    log.appliedTo(4)
    assert.isFalse(log.hasUnappliedConfChange())
  })
})
