/** Files as spreadsheets, Windows, MongoDB and people write them. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { gzipSync } from "node:zlib"
import { commands } from "./inProcess.ts"

const { error, json, succeed, text } = commands("--dry-run")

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
  [
    "amounts, day numbers and a total",
    "n,sold\n($4.25),46053\nTotal,",
    { n: -4.25, sold },
    "--type n=number,sold=date --last-line 2"
  ],
  ["the euro sign of Windows", Buffer.from("a\n\x80", "latin1"), { a: "€" }, "--encoding cp1252"],
  ["a line of spaces in an export", "_id,a\n  \nx, \n\t\n", { _id: "x", a: " " }],
  [
    "semicolons and a title",
    "\uFEFFStock, 2026;;\nAs of:;May;\n;;\nname;price;sold\nLämp;1.234,50;31.01.2026\n;;\n"
  ],
  ["tabs and US notation", "name\tprice\tsold\nLämp\t1,234.50\t1/31/2026 12:00 AM"],
  ["a short year first", "sold\n26/01/31", { sold }, "--date-order ymd"],
  ["dots and a short year, month first", "sold\n01.31.26", { sold }, "--date-order mdy"],
  ["padding and month names", "sep=|\nname | price | sold\nLämp | 1234.5 | Jan 31, 2026"],
  ["a time zone", "sold\n31-Jan-26 01:00", { sold }, "--time-zone Europe/Berlin --date-order dmy"],
  ["a NUL in a cell", "name,n\nAda\0,1\n", { name: "Ada\0", n: 1 }],
  ["the row labels of pandas", ",name,n\n0,Ada,1", { column1: 0, name: "Ada", n: 1 }],
  ["the row labels of R, and one column", '"","n"\n"Ada",1', { column1: "Ada", n: 1 }],
  ["a row without its last cells", "a,b,c\n1,2", { a: 1, b: 2 }, "--ragged"],
  ["an apostrophe outside an export", "a\n'=1", { a: "'=1" }],
  ["spaces beside a padded column", "a, b\n x, y", { a: " x", b: "y" }],
  ["full-width digits", "n\n－１２．５", { n: -12.5 }, "--type n=number"],
  ["a second header", "a,b\n1,x\na,b", { a: 1, b: "x" }],
  ["a row of an export that equals the header", "_id,v\n_id,v", { _id: "_id", v: "v" }],
  ["two exports in one file", "\uFEFF_id,v\na,b\n\uFEFF_id,v", { _id: "a", v: "b" }],
  [
    "the typed headings of mongoimport",
    "a.int32();b.double();c.int64();d.decimal();e.auto();f.binary(hex)\n1;1.234;9007199254740993;0.1234567890123456789;2;01",
    {
      a: 1,
      b: 1.234,
      c: "9007199254740993",
      d: "0.1234567890123456789",
      e: 2,
      f: { $binary: { base64: "AQ==", subType: "00" } }
    }
  ],
  [
    "the date layouts of mongoimport",
    "a.date(2006-01-02),b.date_go(02/01/06),c.date_ms(MM/dd/yyyy H:mm),d.date_oracle(YY/MM/DD)\n2026-01-31,31/01/26,01/31/2026 0:00,26/01/31",
    { a: sold, b: sold, c: sold, d: sold }
  ],
  [
    "a date layout that begins with the weekday",
    "a.date(Mon 02/01/2006);b.date_ms(dddd, MM/dd/yyyy);c.date_oracle(Mon DD, YYYY)\nSat 31/01/2026;Saturday, 01/31/2026;Jan 31, 2026",
    { a: sold, b: sold, c: sold }
  ],
  [
    "versions",
    "version,appVersion,conversion\n1.10,2.0,1.10",
    { version: "1.10", appVersion: "2.0", conversion: 1.1 }
  ],
  ["a name with a comma", '"a,b",c\n1,2', { "a,b": "1", c: "2" }, "--type a,b=string,c=string"],
  ["a number that is no day number", "n\n46110.1", { n: 46_110.1 }, "--time-zone Europe/Berlin"],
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
  ],
  [
    "64-bit numbers",
    '{"_id":9007199254740993,"a":{"$numberLong":"9007199254740993"},"b":[1e-400,9007199254740992]}',
    { _id: "9007199254740993", a: "9007199254740993", b: ["1e-400", 9007199254740992] }
  ],
  [
    "an old UUID, a DBRef and a regular expression",
    '{"_id":{"$binary":{"base64":"AAECAwQFBgcICQoLDA0ODw==","subType":"03"}},"to":{"$ref":"users","$id":7,"$db":"shop"},"r":{"$regex":"^a","$options":"i"}}',
    {
      _id: "00010203-0405-0607-0809-0a0b0c0d0e0f",
      to: { ref: "users", id: "7", db: "shop" },
      r: { pattern: "^a", options: "i" }
    }
  ]
])("[CM6] [CM11] reads %s", ([, stdin, document = lamp, flags = ""]) =>
  Effect.map(json(`db import items ${flags}`.trim(), { stdin }), (all) =>
    assert.deepStrictEqual(all, [document])
  )
)

const utf16le = (source: string) => Buffer.from(source, "utf16le")

// Without a byte order mark, most of these are also valid UTF-8 in UTF-16.
const sources = [
  ["a,b\r\n1,x\r\n", { a: 1, b: "x" }],
  ['"a","b"\n1,"x"', { a: 1, b: "x" }],
  ['\n{"a":1}\n', { a: 1 }],
  ["имя\nя", { имя: "я" }],
  [csv, lamp]
] as const

it.live.each<readonly [encoding: string, input: Input, document: object]>([
  ["windows-1252", Buffer.from(csv, "latin1"), lamp],
  ["windows-1252", Buffer.from('{"a":"é"}', "latin1"), { a: "é" }],
  ...sources.flatMap(([source, document]) =>
    [source, `\uFEFF${source}`].flatMap((marked) => [
      ["utf-16le", utf16le(marked), document] as const,
      ["utf-16be", utf16le(marked).swap16(), document] as const
    ])
  )
])("[CM6] reads %s only with --encoding, and says so (%#)", ([encoding, stdin, document]) =>
  Effect.gen(function* () {
    assert.include(
      yield* error("db import items", { stdin }),
      "name its encoding, as in --encoding"
    )
    assert.deepStrictEqual(yield* json(`db import items --encoding ${encoding}`, { stdin }), [
      document
    ])
  })
)

it.live.each<readonly [says: string, input: Input, flags?: string]>([
  ['line 2, column "a": "01/02/2026" is ambiguous; add --date-order', "a\n01/02/2026"],
  ['"1.234" is ambiguous; add --decimal', "a;b\n1.234;x"],
  [`with --type 'Ada'\\''s price=string'`, "Ada's price;b\n1.234;x"],
  ['column "a": "1.234" is ambiguous', "a\tb\n1.234\t0,5"],
  ['"1,7" is ambiguous; add --decimal comma, or keep', 'a,b\n"1,7",47.376'],
  ['"1,234" is ambiguous; add --decimal point or --decimal comma', 'a\n"1,234"'],
  ['column "a": "01/02/2026" is ambiguous', "a,b\n01/02/2026,31/01/2026"],
  ["add --date-order dmy or --date-order ymd", "a.date()\n26/01/31"],
  ['03-29 02:30" is skipped or repeated', "a\n2026-03-29 02:30", "--time-zone Europe/Berlin"],
  ['10-25 02:30" is skipped or repeated', "a\n2026-10-25 02:30", "--time-zone Europe/Berlin"],
  ["unknown type or layout", "a.int()\n1"],
  ["unknown type or layout", "a.date(2006-02-01)\n2026-01-02"],
  ["may be data or a second header", "a,b\nx,y\na,b"],
  ["Unpack a compressed file first", gzipSync(csv)],
  ["Unpack a compressed file first", gzipSync(csv), "--encoding windows-1252"],
  ["not text in UTF-8", Buffer.from("a\nä").subarray(0, -1)],
  ["not text in UTF-16LE", Buffer.from(`\uFEFF${csv}`, "utf16le").swap16(), "--encoding utf-16"],
  ["not text in WINDOWS-1252", `\uFEFF${csv}`, "--encoding windows-1252"],
  ["a column's name has a NUL", "Stock\na\0,b\n1,2"],
  ['b: the field "a" occurs twice', '{"b":{"a":1,"\\u0061":2}}'],
  ["is invalid", '{"a":{"$numberDouble":"0x10"}}'],
  ['line 5, column "a": "N/A" does not match', 'a.number(),b\n1,"x\ny"\n2,x\nN/A,x'],
  ['"2026-02-30" does not match', "a.date()\n2026-01-30\n2026-02-30\n2026-03-30"],
  ['line 3: "z" has no column name', "a,b\nv,w\nx,y,z"],
  ["line 2 looks like units", "a,b,c\n,kg,$\nx,1,2.5\ny,3,4"],
  ['"10²" does not match', "a.number()\n10²"],
  ["looks like data", "lamp,1\ndesk,2"],
  ["is reserved", "__proto__.a,b\n1,2"],
  ["save a spreadsheet as CSV", "PK\x03\x04\x14\0"],
  ["skip it with --last-line 2", "a,b\nx,1\nTotal,1"],
  ["line 3 looks like a total", "a;b;c\nx;y;1\nSumme;;35,50"],
  ["--last-line 2, or import it with --last-line 4", "a,b\nx,1\nTotal,1\nAll in euros"],
  ["line 1 may be a title or the header", "city\nParis, France\nRome, Italy"],
  ['line 5: "z" has no column name', "_id,a\nu,v\nw,v\n\nx,y,z"],
  ['"9007199254740993.00" does not match', "a.number()\n1.5\n2.5\n9007199254740993.00"],
  ['13:00 AM" does not match', "a.date()\n2026-01-31 13:00 AM"],
  ['09:00-17:00" does not match', "a.date()\n2026-01-31 09:00-17:00"],
  ["is invalid", '{"a":{"$date":"2026-02-30T00:00:00Z"}}'],
  ["would have no effect", '{"zip":1}', "--type zip=string"],
  ["would add all of them as new", csv, "--on-conflict replace"],
  ["Markdown", "```csv\na\nx\n```"],
  ["at line 3, column 5", '{}\n{\n"a":}'],
  ["the array is not closed", "[{},"],
  ["is also in line 1", '{"_id":1}\n{"_id":"1"}'],
  ['with a list "data"', '{"data":[{}]}']
])("[CM6] rejects a file with: %s", ([says, stdin, flags = ""]) =>
  Effect.map(error(`db import items ${flags}`.trim(), { stdin }), (message) =>
    assert.include(message, says)
  )
)

it.live.each([
  ["line 3 has 2 cells, but line 1 has 3", "a,b,c\n1,2,3\n4,5\n6,7,8", ""],
  ["line 3 has 2 cells", "a,b,c\n1,2,3\n4,5\n6,7,8\nTotal,,11", "--last-line 4"],
  ["line 3 has 4 cells, but line 2 has 3", "a,b,c\nAda,1,\nStone, Bob,2,", ""],
  ["line 3 looks like a total or a footnote, or is cut short", "a,b,c\n1,2,3\n4,5", ""]
] as const)("[CM12] rejects a row whose cells may be shifted: %s", ([says, stdin, flags]) =>
  Effect.map(error(`db import items ${flags}`.trim(), { stdin }), (message) =>
    assert.include(message, says)
  )
)

it.live.each([
  ["a,b\n,kg\nx,1\ny,2", "--header-line 1"],
  ["a,b\n,N/A\nx,1\ny,2", "--empty N/A"],
  ["a,b\nw,N/A\nx,1\ny,2", ""],
  ["_id,b\n,kg\nx,1\ny,2", ""],
  ["b\nN/A\n1\n2", ""]
] as const)("imports a first row that only resembles units: %j", ([stdin, flags]) =>
  Effect.map(json(`db import items ${flags}`.trim(), { stdin }), (all) => assert.lengthOf(all, 3))
)

it.live("[CM13] [CM20] says what it inferred, and why a column stays text", () =>
  Effect.gen(function* () {
    const stdin = "Stock\nprice;sold;n;zip\n1,5;31.01.2026;1;01234\n2;01.02.2026;N/A;12345"
    assert.deepStrictEqual((yield* succeed("db import items", { stdin })).stderr.split("\n"), [
      "the import may differ from this dry run, which lacks the schema: name a node with --address or DISTRI_NODES",
      "reading CSV in UTF-8",
      'columns in line 2, separated by ";": price (number, decimal comma), sold (date, dmy), n (string), zip (string)',
      'skipping the lines above the header, such as line 1: "Stock"; --header-line names another header',
      "dates without an offset are read in UTC; --time-zone names another zone",
      'line 4, column "n": "N/A" keeps the column as text; if it stands for no value, name it with --empty',
      'line 3, column "zip": "01234" keeps the column as text; to convert it, add --type zip=number'
    ])
    const { stderr } = yield* succeed("db import items", { stdin: '{}\n{"a":[9007199254740993]}' })
    assert.include(stderr, 'stay text in 1 document, first "a.0" in line 2')
  })
)

it.live("[CM13] says that a column of numbers may hold a spreadsheet's dates", () =>
  Effect.gen(function* () {
    const stdin = "added,at,stock,price\n46053,46053.5,46053,46053\n45994,46054.25,12,99000"
    const { stderr } = yield* succeed("db import items", { stdin })
    assert.deepStrictEqual(stderr.match(/^.*spreadsheet.*$/gm), [
      `line 2, column "added": "46053" is read as a number; if the column has a spreadsheet's dates, add --type added=date`,
      `line 2, column "at": "46053.5" is read as a number; if the column has a spreadsheet's dates, add --type at=date`
    ])
    const declared = yield* succeed("db import items --type added=date,at=number", { stdin })
    assert.notInclude(declared.stderr, "spreadsheet")
    assert.include(declared.stdout, '"added":{"$date":"2026-01-31T00:00:00.000Z"}')
  })
)

it.live("[CM13] says which columns lose a final zero, and how to keep it", () =>
  Effect.gen(function* () {
    const stdin = "chapter,n,edition,price\n1.10,10,1.5,2.50\n1.11,20.5,2.0,3.00"
    const { stderr } = yield* succeed("db import items --type price=number", { stdin })
    assert.strictEqual(
      stderr.split("\n").at(-1),
      'numbers lose their final zeros, as in line 2, column "chapter": "1.10"; to keep them as text, add --type chapter=string,edition=string'
    )
  })
)
