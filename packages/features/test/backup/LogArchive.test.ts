import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { MemoryBucket } from "@distri/database/protocol/storage/MemoryBucket"
import { refused } from "@distri/database/protocol/storage/StorageError"
import { rotate } from "../../src/backup/backups.ts"
import * as Archive from "../../src/backup/Archive.ts"
import * as ArchiveKeys from "../../src/backup/pure/ArchiveKeys.ts"
import { pathFrom } from "../../src/backup/pure/LogArchive.ts"
import * as LogSegment from "../../src/backup/pure/LogSegment.ts"
import { outdatedBackups } from "../../src/backup/pure/Retention.ts"
import { latestOf } from "../../src/backup/pure/Staleness.ts"
import { segmentTools } from "../../src/backup/segmentTools.ts"

const entries = [
  { index: 5, time: 1000, kind: "command", data: new Uint8Array(2000).fill(7) },
  { index: 6, time: 1001, kind: "internal", data: new Uint8Array() }
] as unknown as Array<LogSegment.LogEntry>

const decode = (key: string, bytes: Uint8Array) => {
  const blocks = LogSegment.decode(key, bytes, segmentTools)
  return typeof blocks === "string"
    ? blocks
    : [...blocks].flatMap((block) => LogSegment.entriesOf(block, 5))
}

it("[CB1] a segment is compressed, and is refused if it is changed, cut off or renamed", () => {
  const bytes = new Uint8Array(
    Buffer.concat([...LogSegment.encode("a", [LogSegment.blockOf(entries)], segmentTools)])
  )
  assert.isBelow(bytes.length, 200)
  assert.deepStrictEqual(decode("a", bytes), entries)
  assert.isString(decode("b", bytes))
  for (const [at, byte] of bytes.entries()) {
    assert.isString(decode("a", bytes.with(at, byte ^ 1)))
    assert.isString(decode("a", bytes.subarray(0, at)))
  }
})

it("[CB1] format 1 stays readable", () => {
  const stored =
    "RExPRwEAAAfoAAAAMIvzAwCAqqqq6p9ufL3yUe43Pl/leCNwyG2B0zEMA8LAKTaAC3C4XYmSjx9udgeA6soGTL250cJ2cYYHhnStVnAh6EPyCWzUtNIgSzsA5wDc"
  assert.deepStrictEqual(decode("a", Buffer.from(stored, "base64")), entries)
})

it("[CB5] a path passes side branches, and ends before another history", () => {
  const keys = [keyOf(1, 3), keyOf(1, 4), keyOf(4, 5), keyOf(3, 6), keyOf(6, 7, "other")]
  const all = ArchiveKeys.segmentsAmong(keys.map((key) => ({ key, size: 1, modifiedMs: 0 })))
  assert.deepStrictEqual(
    pathFrom(endAt(2), all).map(({ key }) => key),
    [keys[0], keys[3]]
  )
})

it("[CB7] extra backups displace no scheduled one, and have their own limit", () => {
  assert.sameMembers(outdated("eeeeeeess", false), ["e6"])
  assert.sameMembers(outdated("eses", true), ["e2", "s3"])
})

it.effect("[CB8] two listings find the end of a long chain", () =>
  Effect.gen(function* () {
    const { storage } = yield* longChain
    let count = 0
    const [found] = yield* Archive.chains({ list: (folder) => (count++, storage.list(folder)) })
    assert.deepStrictEqual([found!.last!.to.index, count], [24, 2])
  })
)

it.effect("[CB7] a chain that has lost its backups is deleted, also after an interruption", () =>
  Effect.gen(function* () {
    const { objects, storage } = yield* longChain
    const rotation = {
      earlier: { backups: [] },
      isNewScheduled: true,
      keep: 1,
      shipping: undefined
    }
    const failing = (key: string) =>
      key === keyOf(9, 10) ? Effect.fail(refused("no")) : storage.delete(key)
    const archive = yield* Archive.read(storage)
    yield* Effect.flip(rotate({ ...storage, delete: failing }, archive, rotation))
    yield* rotate(storage, yield* Archive.read(storage), rotation)
    assert.isEmpty(objects)
  })
)

it.each([
  ["a deposed leader's chain does not hide the one that went on", [4], [9, true], 9],
  ["nor do two such chains", [4], [2], [9, true], 9],
  ["a later history counts before its first backup", [4, false, 12], [9, true], 4],
  ["nor does one with a backup", [4, true], [9, true], 9]
])("[CB24] %s", (_, ...rest) => {
  const expected = rest.pop()
  const chains = (rest as Array<[number, boolean?, number?]>).map(
    ([end, hasBackup, hour = end], at) => ({
      name: `chain${at}`,
      number: -at,
      cloud: "a",
      hours: [1],
      start: endAt(1),
      last: { to: { ...endAt(end), time: endAt(hour).time } },
      links: hasBackup ? [{ backup: `backup${at}` }] : []
    })
  )
  const backups = chains.flatMap(({ links }) =>
    links.map(({ backup: name }) => ({ name, cloud: "a", isVerified: true, position: endAt(1) }))
  )
  assert.equal(latestOf({ backups, chains } as never, "a")!.index, expected)
})

const chain = "1-a-0-0"
/** One entry an hour. */
const endAt = (index: number, digest = "d") => ({
  index,
  time: index * 3_600_000,
  digest,
  content: "c",
  checksum: 0
})
const keyOf = (from: number, to: number, digest?: string) =>
  ArchiveKeys.segmentKey(chain, "log", endAt(from, digest), endAt(to, digest))

const longChain = Effect.gen(function* () {
  const bucket = new MemoryBucket()
  for (let hour = 1; hour <= 24; hour += 1)
    for (const key of [ArchiveKeys.hourKey(chain, hour), keyOf(hour - 1, hour)])
      yield* bucket.storage.put(key, Stream.empty)
  return bucket
})

/** `kinds` has an `e` for each extra backup, and an `s` for each scheduled one, the newest first. */
const outdated = (kinds: string, isNewScheduled: boolean) => {
  const backups = Array.from(kinds, (kind, at) => ({
    name: kind + at,
    atMs: -at,
    cloud: "a",
    size: 1,
    isVerified: true
  }))
  const links = backups
    .filter(({ name }) => name.startsWith("e"))
    .map(({ name }) => ({
      key: ArchiveKeys.linkKey(chain, name, "extra"),
      size: 0,
      modifiedMs: 0
    }))
  const chains = [{ ...ArchiveKeys.chainsAmong(links)[0]!, last: undefined }]
  const archive = { backups, chains, ownership: undefined }
  const rotation = { earlier: archive, isNewScheduled, keep: 2, shipping: undefined }
  return outdatedBackups(archive, rotation).map(({ name }) => name)
}
