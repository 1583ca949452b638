import { assert, it } from "@effect/vitest"
import type { Batch } from "@distri/raft/Output"
import { bootstrapState } from "@distri/raft/Restored"
import { withVoters } from "@distri/raft/membership/Configuration"
import { encodeBatch } from "@distri/raft/wire/RecordCodec"
import { retainedSnapshots } from "../../../src/storage/pure/LogState.ts"
import type { Kind, ScannedRecord } from "../../../src/storage/pure/Record.ts"
import {
  batchesBytes,
  encodeCompaction,
  encodeHead,
  writeBatches
} from "../../../src/storage/pure/RecordBody.ts"
import { Replay } from "../../../src/storage/pure/Replay.ts"
import { appending, batch, entry, hardState } from "../../../../harness/log/batches.ts"

const { hardState: first, snapshot } = bootstrapState(withVoters(["n1/x", "n2/y"]))
const head = { log: "the-log", hardState: first, snapshot, previousSnapshot: "", lastIndex: 1 }
const at = (index: number) => ({ ...snapshot, index, reference: `s${index}` })

/** Records with sequence numbers and checksums chained in this order. */
const records = (
  ...bodies: ReadonlyArray<readonly [Kind, Uint8Array]>
): ReadonlyArray<ScannedRecord> =>
  bodies.map(([kind, body], position) => ({
    position: 4096 * (1 + position),
    body,
    header: {
      format: 1,
      kind,
      sequence: position + 1,
      length: body.length,
      previousChecksum: 100 + position - 1,
      checksum: 100 + position
    }
  }))

const batches = (...all: ReadonlyArray<Batch>): readonly [Kind, Uint8Array] => {
  const encoded = all.map(encodeBatch)
  const body = new Uint8Array(batchesBytes(encoded))
  writeBatches(body, 0, encoded)
  return ["batches", body]
}

const headRecord = (parts: Partial<typeof head> = {}): readonly [Kind, Uint8Array] => [
  "head",
  encodeHead({ ...head, ...parts })
]

const compaction = (
  index: number,
  keepFrom: number,
  commit = index
): readonly [Kind, Uint8Array] => [
  "compact",
  encodeCompaction({ hardState: hardState(1, commit), snapshot: at(index), keepFrom })
]

/** The replayed state, or the problem with the first invalid record. */
const replayed = (found: ReadonlyArray<ScannedRecord>) => {
  const replay = new Replay()
  for (const record of found) {
    const problem = replay.apply(record)
    if (problem !== undefined) return `${record.header.sequence}: ${problem}`
  }
  return replay.finish()
}

it("[WA1] restores all writes, including truncations and the commit index", () => {
  const found = records(
    headRecord(),
    batches(appending(2, "a", "b"), appending(4, "c")),
    batches(
      batch({ hardState: hardState(2, 3, "n1/x"), truncateFrom: 4, entries: [entry(4, "d", 2)] })
    )
  )
  assert.deepStrictEqual(replayed(found), {
    hardState: hardState(2, 3, "n1/x"),
    snapshot,
    entries: [entry(2, "a"), entry(3, "b"), entry(4, "d", 2)]
  })
})

it("[WA12] a compaction drops the entries before `keepFrom`", () => {
  const found = records(headRecord(), batches(appending(2, "a", "b", "c")), compaction(4, 3))
  const restored = replayed(found)
  assert.deepNestedInclude(restored, { "snapshot.reference": "s4", "hardState.commit": 4 })
  assert.deepNestedInclude(restored, { entries: [entry(3, "b"), entry(4, "c")] })
})

it("[WA12] replay starts at a head record if earlier segments were deleted", () => {
  const later = [
    headRecord({ lastIndex: 20, snapshot: at(10), hardState: hardState(1, 15) }),
    batches(appending(21, "x", "y"))
  ] as const
  assert.strictEqual(replayed(records(...later)), "the entries up to 20 are missing")
  const restored = replayed(records(...later, compaction(21, 21)))
  assert.deepNestedInclude(restored, { entries: [entry(21, "x"), entry(22, "y")] })
})

it("[WA12] a head record holds the log id and both retained snapshots", () => {
  const replay = new Replay()
  const [found] = records(headRecord({ snapshot: at(7), lastIndex: 7, previousSnapshot: "s3" }))
  assert.isUndefined(replay.apply(found!))
  assert.deepStrictEqual(retainedSnapshots(replay.state!), ["s7", "s3"])
  assert.strictEqual(replay.state!.log, "the-log")
})

it("[WA11] rejects a record that is out of order", () => {
  const found = records(headRecord(), batches(appending(2, "a")), batches(appending(3, "b")))
  assert.strictEqual(replayed([found[0]!, found[2]!]), "3: record 3 is out of order")
  const other = { ...found[1]!, header: { ...found[1]!.header, previousChecksum: 7 } }
  assert.strictEqual(replayed([found[0]!, other]), "2: the checksum chain is broken")
  assert.strictEqual(replayed(records(batches(appending(2, "a")))), "1: the head record is missing")
})

for (const [name, parts, problem] of [
  ["a gap between entries", { entries: [entry(4, "b")] }, "entry 4 cannot follow entry 2"],
  ["an entry twice", { entries: [entry(2, "b")] }, "entry 2 cannot follow entry 2"],
  ["a decreasing term", { hardState: hardState(0, 1) }, "term 0 is older than the current one"],
  [
    "an entry of a later term",
    { entries: [entry(3, "b", 9)] },
    "entry 3 is of term 9, out of order"
  ],
  [
    "an entry of an old term",
    { entries: [entry(3, "b", 0)] },
    "entry 3 is of term 0, out of order"
  ],
  [
    "a commit index past the last entry",
    { hardState: hardState(1, 3) },
    "commit index 3 is past the last entry"
  ],
  [
    "a truncation past the last entry",
    { truncateFrom: 9 },
    "truncation at 9 is past the last entry"
  ]
] satisfies ReadonlyArray<readonly [string, Partial<Batch>, string]>) {
  it(`[WA11] rejects ${name}`, () => {
    const bad = batch({ hardState: hardState(1, 1), ...parts })
    const found = records(headRecord(), batches(appending(2, "a")), batches(bad))
    assert.strictEqual(replayed(found), `3: ${problem}`)
  })
}

it("[WA11] rejects a stale snapshot, one past the last entry, and compaction beyond the snapshot", () => {
  const begun = [headRecord(), batches(appending(2, "a", "b"))] as const
  assert.strictEqual(
    replayed(records(...begun, compaction(9, 1))),
    "3: snapshot 9 is past the last entry"
  )
  assert.strictEqual(
    replayed(records(...begun, compaction(3, 1), compaction(2, 1))),
    "4: snapshot 2 is older than the current one"
  )
  assert.strictEqual(
    replayed(records(...begun, compaction(2, 4))),
    "3: entries after the snapshot cannot be compacted"
  )
})

it("[WA11] rejects malformed record bodies", () => {
  assert.strictEqual(
    replayed(records(["head", Uint8Array.of(1, 2, 3)])),
    "1: malformed record body"
  )
  for (const kind of ["batches", "compact"] as const) {
    const found = records(headRecord(), [kind, Uint8Array.of(1, 2, 3)])
    assert.strictEqual(replayed(found), "2: malformed record body")
  }
  assert.strictEqual(
    replayed(records(headRecord(), headRecord({ lastIndex: 5 }))),
    "2: the head record contradicts the records before it"
  )
})
