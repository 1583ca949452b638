/** Files as spreadsheets, Windows, MongoDB and people write them. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { gzipSync } from "node:zlib"
import { commands } from "./inProcess.ts"

const { error, json, text } = commands("--dry-run")

const sold = { $date: "2026-01-31T00:00:00.000Z" }
const lamp = { name: "Lämp", price: 1234.5, sold }
const csv = "name,price,sold\r\nLämp,1234.5,2026-01-31\r\n"
const oid = "65a1b2c3d4e5f60718293a4b"

it.live("prints equal documents equally, whatever the order of their fields", () =>
  Effect.map(text("db import items", { stdin: '{"b":[{"d":1,"c":2}],"A":1,"_id":"x"}' }), (line) =>
    assert.strictEqual(line, '{"_id":"x","A":1,"b":[{"c":2,"d":1}]}')
  )
)

type Input = string | Uint8Array

it.live.each<readonly [name: string, input: Input, document?: object, flags?: string]>([
  ["UTF-16", Buffer.from(`\uFEFF${csv}`, "utf16le")],
  ["UTF-16BE without a byte order mark", Buffer.from(csv, "utf16le").swap16()],
  ["Windows-1252", Buffer.from(csv, "latin1"), lamp, "--encoding windows-1252"],
  [
    "amounts, day numbers and a total",
    "n,sold\n($4.25),46053\nTotal,",
    { n: -4.25, sold },
    "--type n=number,sold=date --last-line 2"
  ],
  ["the euro sign of Windows", Buffer.from("a\n\x80", "latin1"), { a: "€" }, "--encoding cp1252"],
  ["gzip", gzipSync(csv)],
  [
    "semicolons and a title",
    "\uFEFFStock, 2026;;\nAs of:;May;\n;;\nname;price;sold\nLämp;1.234,50;31.01.2026\n;;\n"
  ],
  ["tabs and US notation", "name\tprice\tsold\nLämp\t1,234.50\t1/31/26 12:00 AM"],
  ["dots and a short year", "sold\n01.02.26", { sold: { $date: "2026-02-01T00:00:00.000Z" } }],
  ["dots and a short year, month first", "sold\n01.31.26", { sold }, "--date-order mdy"],
  ["padding and month names", "sep=|\nname | price | sold\nLämp | 1234.5 | Jan 31, 2026"],
  ["a time zone", "sold\n31-Jan-26 01:00", { sold }, "--time-zone Europe/Berlin"],
  ["a notation that another column shows", "a;b\n1.234;0,5", { a: 1234, b: 0.5 }],
  [
    "codes",
    "zip,phone,long,ip\n01234,+4930123,9007199254740993,10.100.100.100",
    { zip: "01234", phone: "+4930123", long: "9007199254740993", ip: "10.100.100.100" }
  ],
  [
    "declared types",
    "No.,a,b,c\n1,2,yes,N/A",
    { _id: "2", No: 1, a: "2", b: true },
    "--id a --type b=boolean --empty N/A"
  ],
  [
    "CSV of mongoexport",
    `_id,a.b,tags\nObjectId(${oid}),TRUE,"[""x""]"`,
    { _id: oid, a: { b: true }, tags: ["x"] }
  ],
  ["an export of ids that contain a delimiter", "_id\r\nuser|a\r\n", { _id: "user|a" }],
  ["text below a title", "Stock\na,b\nx,y", { a: "x", b: "y" }, "--header-line 2"],
  [
    "a UUID of Extended JSON version 1",
    '{"u":{"$binary":"AAECAwQFBgcICQoLDA0ODw==","$type":"04"}}',
    { u: "00010203-0405-0607-0809-0a0b0c0d0e0f" }
  ],
  ["an indented array", `\uFEFF${JSON.stringify([lamp], undefined, 2)}`],
  [
    "JSON of mongoexport",
    `{"_id":{"$oid":"${oid}"},"n":{"$numberLong":"5"},"d":{"$numberDecimal":"1.10"},"sold":{"$date":"2026-01-31T01:00:00+0100"},"b":{"$binary":"AQ==","$type":"00"}}`,
    { _id: oid, n: 5, d: 1.1, sold, b: { $binary: { base64: "AQ==", subType: "00" } } }
  ]
])("[CM6] reads %s", ([, stdin, document = lamp, flags = ""]) =>
  Effect.map(json(`db import items ${flags}`.trim(), { stdin }), (all) =>
    assert.deepStrictEqual(all, [document])
  )
)

it.live.each<readonly [says: string, input: Input, flags?: string]>([
  ['line 2, column "a": "01/02/2026" is ambiguous; add --date-order', "a\n01/02/2026"],
  ['"1.234" is ambiguous; add --decimal', "a;b\n1.234;x"],
  ['line 5, column "a": "N/A" does not fit', 'a,b\n1,"x\ny"\n2,x\nN/A,x'],
  ['"2026-02-30" does not fit', "a\n2026-01-30\n2026-02-30\n2026-03-30"],
  ['line 3: "z" has no column name', "a,b\nv,w\nx,y,z"],
  ["looks like data", "lamp,1\ndesk,2"],
  ["is reserved", "__proto__.a,b\n1,2"],
  ["--encoding windows-1252", Buffer.from(csv, "latin1")],
  ["save it as CSV", "PK\x03\x04"],
  ["skip it with --last-line 2", "a,b\nx,1\nTotal,1"],
  ["--last-line 2, or import it with --last-line 4", "a,b\nx,1\nTotal,1\nAll in euros"],
  ["line 1 may be a title or the header", "city\nParis, France\nRome, Italy"],
  ['line 5: "z" has no column name', "_id,a\nu,v\nw,v\n\nx,y,z"],
  ['"9007199254740993.00" does not fit', "a\n1.5\n2.5\n9007199254740993.00"],
  ['13:00 AM" does not fit', "a.date()\n2026-01-31 13:00 AM"],
  ['09:00-17:00" does not fit', "a.date()\n2026-01-31 09:00-17:00"],
  ["is invalid", '{"a":{"$date":"2026-02-30T00:00:00Z"}}'],
  ["would have no effect", '{"zip":1}', "--type zip=string"],
  ["would add all of them as new", csv, "--on-conflict replace"],
  ["convert it with --type FIELD=number", "a\n1.5\n2\n(4.25)"],
  ["Markdown", "```csv\na\nx\n```"],
  ["is empty", ""],
  ["at line 3, column 5", '{}\n{\n"a":}'],
  ["the array is not closed", "[{},"],
  ["cannot be stored exactly", '{"n":{"$numberLong":"9007199254740993"}}'],
  ["is also in line 1", '{"_id":1}\n{"_id":"1"}'],
  ['with a list "data"', '{"data":[{}]}']
])("[CM6] rejects a file with: %s", ([says, stdin, flags = ""]) =>
  Effect.map(error(`db import items ${flags}`.trim(), { stdin }), (message) =>
    assert.include(message, says)
  )
)
