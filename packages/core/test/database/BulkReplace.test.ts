/** Tests `bulkLoad` with `replace`, and so a restore, where the order of the input is not a valid order of writes. */
import { assert } from "@effect/vitest"
import * as Arr from "effect/Array"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Logger from "effect/Logger"
import * as Stream from "effect/Stream"
import type { UserOperation } from "@distri/store/command/Command"
import * as Language from "@distri/store/command/Language"
import { LimitReached } from "@distri/store/command/Refusal"
import type { Document, Fields } from "@distri/store/value/Value"
import { Random } from "../../../simulation/src/random/Random.ts"
import { bulkLoad, type Documents } from "../../src/index.ts"
import type { Description } from "@distri/database/protocol/Documents"
import { simulated } from "../../../harness/simulated.ts"
import { long } from "../../../harness/tags.ts"
import { writer } from "./nodes.ts"

simulated.each([
  ["a chain", (n: number) => n - 1, 0],
  ["a chain the other way", (n: number) => n + 1, 0],
  ["swaps of distant documents", (n: number) => 249 - n, 0],
  ["cycles of 50", (n: number) => (n + 5) % 250, 0],
  ["one cycle", (n: number) => (n + 1) % 250, 1]
] as const)("[BK9] replace undoes %s", ([, move, missingMax]) =>
  Effect.gen(function* () {
    const db = yield* holding(seated(250, move), { ...bySeat, documentsMax: 250 })
    let reported = 0
    const onProgress = (count: number) => Effect.sync(() => void (reported += count))
    const counts = yield* replace(db.documents, seated(250), onProgress)
    assert.deepStrictEqual([counts, reported], [{ added: 0, replaced: 250, kept: 0 }, 250])
    assert.deepStrictEqual(yield* db.contents, seated(250))
    assert.strictEqual(250 - Math.min(...db.sizes), missingMax)
    assert.isAtMost(db.executed.length, 6)
    for (const operation of db.executed) assert.strictEqual(Language.of(operation), 1)
  })
)

long(simulated)("[BK9] replace reaches any valid state, also if it fails and is resumed", () =>
  Effect.gen(function* () {
    for (let seed = 1; seed <= 24; seed += 1) {
      const random = new Random(seed, "replace")
      const count = seed % 4 === 0 ? 150 : random.integer(2, 20)
      const [before, after] = [randomState(random, count), randomState(random, count)]
      const stored = before.slice(random.below(2))
      const bytesMax = Math.max(yield* bytesOf(stored), yield* bytesOf(after))
      const db = yield* holding(stored, { indexes, documentsMax: count, bytesMax })
      const input = shuffled(random, after)
      const first = yield* Effect.result(replace(db.failingAt(random.integer(1, 4)), input))
      if (first._tag === "Failure") {
        assert.strictEqual(first.failure.reason, outage, `seed ${seed}`)
        const written = new Set([...stored, ...after].map(toText))
        for (const document of yield* db.contents) assert.isTrue(written.has(toText(document)))
        yield* replace(db.documents, input.slice(seed % 8 === 0 ? 0 : first.failure.added))
      }
      assert.deepStrictEqual(yield* db.contents, after, `seed ${seed}`)
    }
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([])))
)

simulated("[BK9] a full collection shrinks before it grows, and loses no document for it", () =>
  Effect.gen(function* () {
    const [before, after] = [sized((n) => n >= 150), sized((n) => n < 150)]
    const db = yield* holding(before, { indexes, bytesMax: yield* bytesOf(before) })
    yield* replace(db.documents, after)
    assert.deepStrictEqual(yield* db.contents, after)
    assert.notInclude(JSON.stringify(db.executed), "DeleteDocument")
  })
)

simulated.each([
  [
    { _id: "z", seat: 999 },
    '"z" of "guests" has the same key in the unique index "seat" as "other", which keeps it; change or delete "other"'
  ],
  [{ _id: "z", seat: 7 }, 'as "g007", which is in the input too'],
  [{ _id: "z", seat: "x".repeat(5000) }, "the document cannot be stored"],
  [{ _id: "z", seat: 500 }, "its limit is 151 documents"]
] as const)("[BK10] an invalid end state is refused before a document gives way (%#)", (each) =>
  Effect.gen(function* () {
    const [last, message] = each
    const before = [...seated(150, (n) => (n + 1) % 150), { _id: "other", seat: 999 }]
    const db = yield* holding(before, { ...bySeat, documentsMax: 151 })
    const error = yield* Effect.flip(replace(db.documents, [...seated(150), last]))
    assert.include(error.message, message)
    assert.deepStrictEqual([error.added, error.position], [0, 150])
    assert.deepStrictEqual(yield* db.contents, before)
  })
)

simulated("[BK10] an interruption waits until no document is missing, and a failure warns", () =>
  Effect.gen(function* () {
    const cycle = seated(350, (n) => (n + 1) % 350)
    const db = yield* holding(cycle, bySeat)
    const fiber = yield* Effect.forkChild(
      replace(db.documents, seated(350), () => Effect.sleep("1 second"))
    )
    yield* Effect.sleep("900 millis")
    assert.strictEqual(db.sizes.at(-1), 349)
    yield* Fiber.interrupt(fiber)
    assert.deepStrictEqual(yield* db.contents, seated(350))

    const lines: Array<unknown> = []
    yield* Effect.flip(replace(db.failingAt(2), cycle)).pipe(
      Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(message))]))
    )
    assert.include(lines.join(), "may be missing; repeat")
  })
)

simulated("replace takes the last of one id, documents without one, and expired ones", () =>
  Effect.gen(function* () {
    const db = yield* holding([...seated(3), { _id: "other", seat: 9 }], {
      ...bySeat,
      expires: "until"
    })
    const until = DateTime.toDateUtc(DateTime.makeUnsafe(-1))
    const counts = yield* replace(db.documents, [
      { seat: 2 },
      { _id: "g000", seat: 9 },
      { _id: "g001", seat: 0 },
      { _id: "g000", seat: 1 },
      { _id: "g002", seat: 9, until },
      { _id: "gone", seat: 9, until }
    ])
    assert.deepStrictEqual(counts, { added: 2, replaced: 4, kept: 0 })
    const seats = (yield* db.contents).map(({ _id, seat }) => [_id.length > 5 ? "new" : _id, seat])
    assert.sameDeepMembers(seats, Object.entries({ g000: 1, g001: 0, other: 9, new: 2 }))
  })
)

simulated("replace goes on if another writer deletes the document that was to give way", () =>
  Effect.gen(function* () {
    const db = yield* holding(
      seated(2, (n) => 1 - n),
      bySeat
    )
    const read: Documents["read"] = (query, options) =>
      Effect.tap(db.documents.read(query, options), () =>
        Effect.orDie(db.documents.execute({ _tag: "DeleteDocuments", collection, filter: {} }))
      )
    yield* replace({ ...db.documents, read }, seated(2))
    assert.deepStrictEqual(yield* db.contents, seated(2))
  })
)

const collection = "guests"
const bySeat = { indexes: [{ name: "seat", keys: ["seat"], unique: true }] }
const indexes = [
  ...bySeat.indexes,
  { name: "mails", keys: ["mails"], unique: true },
  { name: "room", keys: ["floor", "room.number"], unique: true },
  { name: "note", keys: ["note"] }
]
const outage = new LimitReached({ what: "writes in this test", max: 0 })

const idOf = (n: number) => `g${String(n).padStart(3, "0")}`
const toText = (document: Fields) => JSON.stringify(Object.entries(document).toSorted())

const seated = (count: number, seatOf = (n: number) => n): Array<Document> =>
  Arr.makeBy(count, (n) => ({ _id: idOf(n), seat: seatOf(n) }))

const sized = (isLong: (n: number) => boolean) =>
  seated(300).map((guest, n) => ({ ...guest, note: isLong(n) ? "x".repeat(50) : "" }))

const shuffled = <A>(random: Random, items: ReadonlyArray<A>) =>
  items
    .map((item) => ({ item, rank: random.next() }))
    .toSorted((a, b) => a.rank - b.rank)
    .map(({ item }) => item)

/** Documents that satisfy `indexes`, with values from so small a range that most are in use. */
const randomState = (random: Random, count: number): Array<Document> => {
  const pool = (size: number) => shuffled(random, Arr.range(0, size))
  const [seats, mails, rooms] = [pool(count), pool(2 * count), pool(count)]
  return Arr.makeBy(count, (n) => ({
    _id: idOf(n),
    ...(random.below(5) > 0 && { seat: seats[n]! }),
    mails: mails.slice(2 * n, 2 * n + random.integer(1, 2)),
    floor: rooms[n]! % 3,
    room: { number: Math.floor(rooms[n]! / 3) },
    note: "x".repeat(random.below(200))
  }))
}

const replace = (
  target: Documents,
  documents: ReadonlyArray<Fields>,
  onProgress?: (count: number) => Effect.Effect<void>
) =>
  bulkLoad(target, collection, Stream.fromArray(documents), { onConflict: "replace", onProgress })

/** A new database with these documents. It records each later write, and the number of documents after it. */
const holding = Effect.fnUntraced(function* (stored: ReadonlyArray<Fields>, options: Description) {
  const { database } = yield* writer()
  const { count, execute, read } = database.documents
  yield* execute({ _tag: "CreateCollection", collection, ...options })
  yield* bulkLoad(database.documents, collection, Stream.fromArray(stored))
  const executed: Array<UserOperation> = []
  const sizes: Array<number> = []
  const documents: Documents = {
    ...database.documents,
    execute: Effect.fnUntraced(function* (operation, writeOptions) {
      executed.push(operation)
      const written = yield* execute(operation, writeOptions)
      sizes.push(yield* Effect.orDie(count(collection)))
      return written
    })
  }
  const failingAt = (writes: number): Documents => ({
    ...documents,
    execute: (operation) => (writes-- === 0 ? Effect.fail(outage) : execute(operation))
  })
  const contents = Effect.map(read({ collection }, { limit: 1000 }), ({ found }) =>
    found.map(({ document }) => document as Document)
  )
  return { database, documents, executed, sizes, failingAt, contents }
})

const bytesOf = Effect.fnUntraced(function* (documents: ReadonlyArray<Fields>) {
  const { database } = yield* holding(documents, { indexes })
  return (yield* database.collections)[0]!.bytes
}, Effect.scoped)
