import { assert, it } from "@effect/vitest"
import { encodeChange } from "@distri/raft/membership/ConfChangeCodec"
import { withVoters } from "@distri/raft/membership/Configuration"
import { bootstrapState } from "@distri/raft/Restored"
import { KnownVoters } from "../../../src/storage/pure/KnownVoters.ts"
import { decodeIdentity, encodeIdentity } from "../../../src/storage/pure/Identity.ts"
import {
  withPending,
  snapshotsToDelete,
  withReferenced
} from "../../../src/storage/pure/SnapshotRetention.ts"
import { magicNumbers, readMarker, writeMarker } from "../../../src/storage/pure/FormatMarker.ts"
import { headerBytes, finishRecord } from "../../../src/storage/pure/Record.ts"
import { encodeHead } from "../../../src/storage/pure/RecordBody.ts"
import {
  decodeSegmentHeader,
  encodeSegmentHeader,
  pageBytes
} from "../../../src/storage/pure/SegmentHeader.ts"
import * as Layout from "../../../src/storage/pure/SnapshotLayout.ts"

const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString("hex")
const identity = { cluster: "cloud", node: "n1", incarnation: "00ff", quarantineNumber: 0 }

it("[WA10] the bytes of file format 1 do not change", () => {
  assert.strictEqual(
    hex(encodeIdentity(identity)),
    "6469737401000000b0d76c3a337c612e05636c6f7564026e31043030666600"
  )
  assert.strictEqual(
    hex(encodeSegmentHeader({ salt: 7, bytes: 65536 }).subarray(0, 24)),
    "77616c7301000000f67e46a507000000000001002e289bc2"
  )
  const record = new Uint8Array(pageBytes)
  record.set([1, 2, 3], headerBytes)
  finishRecord(record, 7, { kind: "batches", sequence: 5, length: 3, previousChecksum: 9 })
  assert.strictEqual(
    hex(record.subarray(0, 35)),
    "64726563010001000500000000000000030000000900000068ec69a6093b6a2a010203"
  )
  assert.strictEqual(
    hex(Layout.encodeFooter({ bytes: 5, digest: "ab".repeat(32) })),
    "736e617001000000c44563a20500000000000000abababababababababababababababababababababababababababababababab03c3bb63"
  )
})

it("[WA10] files identify their kind in every format version, and a flipped bit invalidates them", () => {
  const files = [
    [encodeIdentity(identity), decodeIdentity, identity],
    [encodeSegmentHeader({ salt: 7, bytes: 65536 }), decodeSegmentHeader, { salt: 7, bytes: 65536 }]
  ] as const
  for (const [bytes, decode, value] of files) {
    assert.deepStrictEqual<unknown>(decode(bytes), value)
    for (let bit = 0; bit < 8 * Math.min(24, bytes.length); bit++) {
      bytes[bit >>> 3]! ^= 1 << (bit & 7)
      assert.isUndefined(decode(bytes), `bit ${bit}`)
      bytes[bit >>> 3]! ^= 1 << (bit & 7)
    }
    assert.isUndefined(decode(bytes.subarray(0, 11)))
  }
  const newer = new Uint8Array(pageBytes)
  writeMarker(newer, magicNumbers.segment, 3)
  assert.deepStrictEqual<unknown>(decodeSegmentHeader(newer), { newer: 3 })
  assert.isUndefined(readMarker(newer, magicNumbers.identity))
})

it("[RL11] a piece of a snapshot is valid only at its own position", () => {
  const piece = Uint8Array.of(0, 0, 0, 0, 1, 2, 3)
  Layout.writeChunkChecksum(piece, 4)
  assert.isTrue(Layout.isChunkIntact(piece, 4, 7))
  assert.isFalse(Layout.isChunkIntact(piece, 5, 7))
  assert.isFalse(Layout.isChunkIntact(piece.subarray(0, 6), 4, 7))
  for (let bit = 0; bit < 56; bit++) {
    piece[bit >>> 3]! ^= 1 << (bit & 7)
    assert.isFalse(Layout.isChunkIntact(piece, 4, 7))
    piece[bit >>> 3]! ^= 1 << (bit & 7)
  }
  const footer = { bytes: 2 ** 33 + 1, digest: "0123456789abcdef".repeat(4) }
  const encoded = Layout.encodeFooter(footer)
  assert.deepStrictEqual(Layout.decodeFooter(encoded, Layout.fileBytes(footer.bytes)), footer)
  assert.isUndefined(Layout.decodeFooter(encoded, Layout.fileBytes(footer.bytes) - 1))
})

it("[WA12] retains the latest two referenced snapshots and the latest few pending ones", () => {
  let kept = withReferenced({ referenced: ["s1"], pending: [] }, ["s2", "s1"])
  for (const reference of ["a", "b", "c", "d", "s1"]) kept = withPending(kept, reference)
  assert.deepStrictEqual(kept, { referenced: ["s2", "s1"], pending: ["a", "b", "c", "d"] })
  const after = withReferenced(withPending(kept, "e"), ["c", "s2"])
  assert.deepStrictEqual(after, { referenced: ["c", "s2"], pending: ["b", "d", "e"] })
  assert.sameMembers([...snapshotsToDelete(kept, after)], ["s1", "a"])
})

it("[WA6] finds the voters in the readable records, and does not mistake a member for the sole voter", () => {
  assert.isTrue(voters().isSoleVoter("n1"), "nothing is known")
  assert.isTrue(voters(["n1/x"]).isSoleVoter("n1"))
  assert.isFalse(voters(["n1/x", "n2/y"]).isSoleVoter("n1"))
  assert.isFalse(voters(["n2/y"]).isSoleVoter("n1"))
  assert.isFalse(voters(["n10/x"]).isSoleVoter("n1"))
  assert.isFalse(voters([]).isSoleVoter("n1"), "it waits for a leader")
  assert.isFalse(voters(["n1/x"], { kind: "AddVoter", node: "n2/y" }).isSoleVoter("n1"))
  assert.isTrue(voters(["n1/x", "n2/y"], { kind: "Remove", node: "n2/y" }).isSoleVoter("n1"))
})

/** The result of scanning a segment that starts with these voters and has one membership change. */
const voters = (
  ids?: ReadonlyArray<string>,
  change?: { readonly kind: "AddVoter" | "Remove"; readonly node: string }
) => {
  const known = new KnownVoters()
  if (ids === undefined) return known
  const { hardState, snapshot } = bootstrapState(withVoters(ids))
  const data = change && encodeChange({ transition: "Auto", changes: [change] })
  const entries = data ? [{ term: 1, index: 2, kind: "confChange" as const, time: 1, data }] : []
  const body = encodeHead(
    { log: "log", hardState, snapshot, previousSnapshot: "", lastIndex: 1 },
    entries
  )
  const segment = new Uint8Array(3 * pageBytes)
  segment.set(body, pageBytes + headerBytes)
  const { length } = body
  finishRecord(segment.subarray(pageBytes), 7, {
    kind: "head",
    sequence: 1,
    length,
    previousChecksum: 0
  })
  known.scan(segment, 7)
  return known
}
