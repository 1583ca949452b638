/** Seeded properties of the readers and writers. The pieces are those that a reader could mistake. */
// @module-tag long
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, it } from "@effect/vitest"
import type { Fields, Value } from "@distri/store/value/Value"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Stream from "effect/Stream"
import { Readable, Writable } from "node:stream"
import { type CsvOptions, fromCsv } from "../../src/formats/csvReader.ts"
import { toCsv } from "../../src/formats/csvWriter.ts"
import { fromJson, toArray, toLines } from "../../src/formats/jsonRecords.ts"
import { decode } from "../../src/formats/text.ts"
import { JsonFlag } from "../../src/terminal/Output.ts"
import { StandardStreams } from "../../src/terminal/Program.ts"

const runs = 100

// prettier-ignore
const texts = [
  "", " ", "a", "_id", "v", "null", "true", "1", "007", "1.10", "1.234", "1,5", "-0", "1e5", "2026-01-31",
  "01/02/2026", "26/01/31", "[1]", "{}", "=1", "'=1", "'", '"', '"a"', ",", ";", "\t", "\r\n", "\n", "\0",
  "\u001B", "\uFEFF", "é", "\\", "Total", "# ", "sep=;", ")", "string()", "date(x)", "f(null)",
  `ObjectId(${"a".repeat(24)})`
]

const scalars: ReadonlyArray<ReadonlyArray<Value>> = [
  texts,
  [0, 1, -1.234, 1.5, 46_053, 1e-7, 2 ** 53, 1e20, 1e21, 0.1 + 0.2, 5e-324],
  [true, false],
  [new Date(0), new Date(-1), new Date("0050-01-02"), new Date(8.64e15)],
  [new Uint8Array(), Uint8Array.of(0, 255), [], {}]
]

type Pick = <A>(items: ReadonlyArray<A>) => A

/** Runs `check` with a source of choices for each seed. Notes on stderr are dropped. */
const forEachSeed = <E, R>(
  count: number,
  check: (pick: Pick, seed: number) => Effect.Effect<void, E, R>
) => {
  const sink = new Writable({ write: (_, __, done) => done() })
  return Effect.forEach(Arr.range(1, count), (seed) =>
    Random.Random.use(({ nextDoubleUnsafe }) =>
      check((items) => items[Math.floor(nextDoubleUnsafe() * items.length)]!, seed)
    ).pipe(Random.withSeed(seed))
  ).pipe(
    Effect.provideService(JsonFlag, false),
    Effect.provideService(StandardStreams, {
      stdin: Readable.from([]),
      stdout: sink,
      stderr: sink
    }),
    Effect.provide(NodeServices.layer),
    Effect.scoped
  )
}

const some = <A>(pick: Pick, max: number, make: () => A) =>
  Array.from({ length: pick(Arr.range(0, max)) }, make)

/** Most columns have one type, and some also have gaps, nulls, empty strings or nested values. */
const makeDocuments = (pick: Pick): Array<Fields> => {
  const text = () => pick(texts) + pick(["", "", pick(texts)])
  const name = () => text().replaceAll(".", "") || "v"
  const columns = some(pick, 4, () => {
    const values = pick(scalars)
    const nested = { [name()]: pick(values) }
    const others = some(pick, 2, () => pick([undefined, null, "", text(), nested, [nested]]))
    return [name(), [pick(values), pick(values), ...others]] as const
  })
  return some(pick, 4, () => {
    const fields = columns.map(([field, values]) => [field, pick(values)])
    return { ...Object.fromEntries(fields.filter(([, value]) => value !== undefined)), _id: name() }
  })
}

const noFlags: CsvOptions = {
  delimiter: undefined,
  headerLine: undefined,
  lastLine: undefined,
  ragged: false,
  declared: [],
  empty: [],
  decimal: undefined,
  dateOrder: undefined,
  timeZone: undefined
}

const read = Effect.fnUntraced(function* (bytes: Uint8Array, isCsv: boolean) {
  const text = decode(Stream.make(bytes))
  const start = yield* Stream.mkString(text)
  const records = isCsv ? yield* fromCsv(text, start, noFlags) : fromJson(text)
  return (yield* Stream.runCollect(records)).map(({ document }) => document)
})

it.effect("[CM4] any documents are read back as they were written, in each format", () =>
  forEachSeed(
    runs,
    Effect.fnUntraced(function* (pick, seed) {
      const documents = makeDocuments(pick)
      const source = Stream.fromIterable(documents)
      for (const [written, isCsv] of [
        [toLines(source), false],
        [toArray(source), false],
        [toCsv(source, []), true]
      ] as const) {
        const file = yield* Stream.mkString(written)
        const result = yield* read(Buffer.from(file), isCsv).pipe(Effect.catch(Effect.succeed))
        assert.deepStrictEqual(result, documents, `seed ${seed}: ${JSON.stringify(file)}`)
      }
    })
  )
)

it.effect("any bytes give documents or a message", () =>
  forEachSeed(
    runs * 3,
    Effect.fnUntraced(function* (pick, seed) {
      const valid = yield* Stream.mkString(toLines(Stream.fromIterable(makeDocuments(pick))))
      const csv = some(pick, 12, () => pick(texts) + pick([",", ",", ".", "\n"])).join("")
      const isCsv = pick([true, false])
      const bytes = Buffer.from(isCsv ? csv : valid, pick(["utf8", "utf8", "utf16le"] as const))
      for (const byte of some(pick, 2, () => pick([...Buffer.from('\0"{}[],:$\xff', "latin1")])))
        bytes[pick(Arr.range(0, bytes.length))] = byte
      // A defect is not caught, and fails the test.
      yield* read(bytes, isCsv).pipe(
        Effect.catch((error) => Effect.sync(() => assert.isNotEmpty(error.issue, `seed ${seed}`)))
      )
    })
  )
)
