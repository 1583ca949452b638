import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Database from "@distri/database/node/DatabaseServices"
import * as Service from "@distri/rpc/service/Service"
import { Watch } from "@distri/database/protocol/WatchService"

class Open extends Service.make("Open", { payload: Schema.Unknown }) {}
class Tweet extends Service.make("Tweet", { payload: Schema.Struct({ id: Schema.Int }) }) {}

const { AddDocument, CreateCollection, DeleteDocument, Execute, ReadCollection } = Database
const readers = [
  AddDocument,
  CreateCollection,
  DeleteDocument,
  Execute,
  ReadCollection,
  Watch,
  Open
]

it.effect.each([
  "1801234567890123457",
  "9007199254740993",
  "-9007199254740993",
  "1152921504606846976",
  "1801234567890123457.0",
  "1.801234567890123457E+18"
])("[LI27] rejects %s, with its path and a fix", (number) =>
  Effect.gen(function* () {
    for (const service of readers)
      assert.strictEqual(
        yield* issue(service, `{"t": "\\"${number}", "a": [{}, [], {"id": ${number}}]}`),
        `a[2].id: ${number} would become ${Number(number)}, since whole numbers are exact only up to 2^53; write it as text: "${number}"`
      )
  })
)

it.effect.each([
  "9007199254740992",
  JSON.stringify(2 ** 60),
  JSON.stringify(1e20),
  "1e300",
  "6.0221407599999999e23",
  "0.12345678901234567890"
])("[LI27] accepts %s", (number) =>
  Effect.map(payload(AddDocument, `{"n": ${number}}`), ({ document }) =>
    assert.strictEqual(document.n, Number(number))
  )
)

it.effect("[LI27] ignores rounded numbers in fields that the schema drops", () =>
  Effect.gen(function* () {
    assert.deepStrictEqual(yield* payload(Tweet, `{"id": 1, "x": 9007199254740993}`), { id: 1 })
    assert.include(yield* issue(Tweet, `{"id": 9007199254740993}`), "write it as text")
  })
)

it.effect.each([
  [`{"a": 1,\r\n}`, "line 2, column 1, expected a field name in double quotes, found `}`"],
  [`{"a" 1}`, "column 6, expected a colon"],
  [`{"a": NaN}`, "column 7, expected a value, found `NaN}`"],
  [`{"a": [1 2]}`, "column 10, expected a comma or ]"],
  [`{"a": 1`, "expected a comma or }, found the end of the data"],
  [`{"a": "x\ny"}`, "column 9, expected a closing quote, found a line break"],
  [`{"a": "C:\\Users"}`, "column 10, expected an escape"],
  [`{"a":\u00a01}`, "found the character U+00A0"],
  [`{}\n{}`, "line 2, column 1, expected the end"]
] as const)("[LI28] rejects invalid JSON, with position and cause: %j", ([text, expected]) =>
  Effect.gen(function* () {
    for (const service of readers) assert.include(yield* issue(service, text), expected)
  })
)

it.effect("[LI28] handles empty data, other encodings and deep nesting", () =>
  Effect.gen(function* () {
    assert.include(yield* issue(Open, "\n"), "empty")
    assert.include(yield* issue(Open, Uint8Array.of(0x22, 0xe9, 0x22)), "not text in UTF-8")
    assert.include(yield* issue(Open, Uint8Array.of(0xff, 0xfe, 0x31, 0)), "not text in UTF-8")
    assert.include(yield* issue(Open, "[".repeat(50_000)), "column 50001")
  })
)

it.effect("[LI28] strips a trailing line break from a bare id or name", () =>
  Effect.gen(function* () {
    const ids = {
      "1\n": "1",
      "\ufeff1\r\n": "1",
      '"1"\n': "1",
      '"1\\n"': "1\n",
      "a \r\n \n": "a",
      "a ": "a "
    }
    for (const [data, id] of Object.entries(ids))
      assert.strictEqual((yield* payload(Database.GetDocument, data)).id, id)
    for (const service of [CreateCollection, Database.DeleteCollection])
      assert.deepStrictEqual(yield* payload(service, "notes \r\n"), { collection: "notes" })
  })
)

const payload = (service: Service.Any, data: string | Uint8Array) =>
  Service.optionsOf(service).bytes.decode(
    typeof data === "string" ? new TextEncoder().encode(data) : data,
    ["notes"]
  )

const issue = (service: Service.Any, data: string | Uint8Array) =>
  Effect.flip(payload(service, data))
