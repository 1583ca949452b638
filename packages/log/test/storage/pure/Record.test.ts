import { assert, it } from "@effect/vitest"
import {
  nextRecordAt,
  findRecord,
  headerBytes,
  readHeader,
  scanSegment,
  finishRecord,
  type Kind
} from "../../../src/storage/pure/Record.ts"
import { pageBytes } from "../../../src/storage/pure/SegmentHeader.ts"

const salt = 0x5eed5eed

/** A segment with records of these bodies, followed by three pages of zeros. */
const segmentOf = (...bodies: ReadonlyArray<Uint8Array>) => {
  let bytes = new Uint8Array(pageBytes)
  let previous = 0
  bodies.forEach((body, at) => {
    const length = body.length
    const record = new Uint8Array(Math.ceil((headerBytes + length) / pageBytes) * pageBytes)
    record.set(body, headerBytes)
    const kind: Kind = at === 0 ? "head" : "batches"
    previous = finishRecord(record, salt, {
      kind,
      sequence: at + 1,
      length,
      previousChecksum: previous
    })
    bytes = Uint8Array.of(...bytes, ...record)
  })
  return Uint8Array.of(...bytes, ...new Uint8Array(3 * pageBytes))
}

/** Bytes without a zero, so that no sector of them looks unwritten. */
const body = (length: number) => Uint8Array.from({ length }, (_, at) => 1 + (at % 255))

const outcome = (bytes: Uint8Array) => {
  const { records, scanEnd } = scanSegment(bytes, salt)
  return `${records.length} ${scanEnd._tag} ${scanEnd.position / pageBytes}`
}

it("[WA3] each record starts on a new page, and is chained to the previous one", () => {
  const bytes = segmentOf(body(10), body(5000), body(1))
  const { records, scanEnd } = scanSegment(bytes, salt)
  assert.deepStrictEqual(
    records.map(({ position, header, body: { length } }) => [
      position / pageBytes,
      header.sequence,
      length
    ]),
    [
      [1, 1, 10],
      [2, 2, 5000],
      [4, 3, 1]
    ]
  )
  assert.deepStrictEqual(scanEnd, { _tag: "End", position: 5 * pageBytes })
  assert.strictEqual(records[2]!.header.previousChecksum, records[1]!.header.checksum)
})

it("[WA3] a record is invalid under another salt", () => {
  assert.deepStrictEqual(scanSegment(segmentOf(body(10)), salt + 1), {
    records: [],
    scanEnd: { _tag: "Damaged", position: pageBytes }
  })
})

it("[WA4] a zeroed header ends the log only if no record follows", () => {
  const bytes = segmentOf(body(10), body(10), body(10))
  assert.strictEqual(outcome(bytes), "3 End 4")
  // The remains of a torn record after its first sector are ignored.
  bytes.fill(7, 4 * pageBytes + 512, 4 * pageBytes + 2000)
  assert.strictEqual(outcome(bytes), "3 End 4")
  bytes.fill(0, 2 * pageBytes, 3 * pageBytes)
  assert.strictEqual(outcome(bytes), "1 Damaged 2")
})

it("[WA5] the last record is torn if one of its sectors is still zero", () => {
  for (const sector of [1, 5, 9]) {
    const bytes = segmentOf(body(10), body(5000))
    bytes.fill(0, 2 * pageBytes + sector * 512, 2 * pageBytes + (sector + 1) * 512)
    assert.strictEqual(outcome(bytes), "1 Torn 2", `sector ${sector}`)
  }
})

it("[WA6] a bad record before intact ones is damage, even with a zero sector", () => {
  const bytes = segmentOf(body(10), body(5000), body(10))
  bytes.fill(0, 2 * pageBytes + 512, 2 * pageBytes + 1024)
  assert.strictEqual(outcome(bytes), "1 Damaged 2")
})

it("[WA6] a flipped byte is reported as damage, unless it is in unused space", () => {
  const bytes = segmentOf(body(10), body(1000), body(600))
  const lengths = scanSegment(bytes, salt).records.map(({ header }) => headerBytes + header.length)
  for (let at = pageBytes; at < bytes.length; at++) {
    bytes[at]! ^= 1
    const found = outcome(bytes)
    bytes[at]! ^= 1
    const page = Math.floor(at / pageBytes)
    const inPage = at % pageBytes
    // After the last record, only the bytes at the position of the next header are read.
    const isRead = inPage < (lengths[page - 1] ?? (page === 4 ? headerBytes : 0))
    assert.strictEqual(found, isRead ? `${page - 1} Damaged ${page}` : "3 End 4", `byte ${at}`)
  }
})

it("[WA5] detects a torn record whichever of its sectors survive a crash", () => {
  const whole = segmentOf(body(10), body(2000))
  const sectors = Math.ceil((headerBytes + 2000) / 512)
  for (let mask = 0; mask < 2 ** sectors - 1; mask++) {
    const bytes = whole.slice()
    for (let sector = 0; sector < sectors; sector++) {
      const at = 2 * pageBytes + sector * 512
      if ((mask & (1 << sector)) === 0) bytes.fill(0, at, at + 512)
    }
    assert.match(outcome(bytes), /^1 (End|Torn) 2$/, `sectors ${mask.toString(2)}`)
  }
})

it("[WA3] a header describes its body and locates the next record", () => {
  const bytes = segmentOf(body(5000))
  const header = readHeader(bytes, pageBytes, salt)!
  assert.include(header, {
    format: 1,
    kind: "head",
    sequence: 1,
    length: 5000,
    previousChecksum: 0
  })
  assert.strictEqual(nextRecordAt(pageBytes, header), 3 * pageBytes)
  assert.strictEqual(findRecord(bytes, 0, salt), pageBytes)
  assert.isUndefined(findRecord(bytes, 2 * pageBytes, salt))
})

it("[WA1] record numbers continue past 32 bits", () => {
  const record = new Uint8Array(pageBytes)
  const number = 2 ** 40 + 3
  finishRecord(record, salt, { kind: "compact", sequence: number, length: 0, previousChecksum: 9 })
  assert.include(readHeader(record, 0, salt), {
    kind: "compact",
    sequence: number,
    previousChecksum: 9
  })
})
