import { assert, it } from "@effect/vitest"
import * as Result from "effect/Result"
import { ColumnProfile } from "../../src/formats/csvColumn.ts"
import type { Locale } from "../../src/formats/csvTypes.ts"

/** The values of a column whose cells are separated by `|`. */
const read = (cells: string, delimiter = ",", locale: Locale = {}) => {
  const profile = new ColumnProfile("a", locale)
  for (const [line, cell] of cells.split("|").entries()) profile.add(cell, line)
  const { parser } = Result.getOrThrow(profile.decide(delimiter))
  return cells.split("|").map(parser.parse)
}

it.each([
  "1|2|N/A",
  "1|true",
  "TRUE|no",
  "007",
  "+1",
  "+1.5",
  "-0",
  "1e5",
  "1234|12E3",
  "0x10",
  "1|NaN",
  "1e-400",
  "555 123",
  "$5",
  "(4)",
  "10.100.100.100",
  "1,10,100",
  "1.9|1.10",
  "1,000|1,5",
  "1|9007199254740993",
  "0.1234567890123456789",
  "26/01/31",
  "1/31/45",
  "31-Jan-26",
  "2026.1.2",
  "4711-1-2",
  "2026-01-31 09:00-10:00",
  "31/01/2026|01/31/2026",
  "2026-01-30|2026-02-30",
  "2026-01-31T00:00:00.000001Z"
])("[CM10] %s stays text", (cells) => {
  for (const delimiter of [",", ";"])
    assert.deepStrictEqual(read(cells, delimiter), cells.split("|"))
})

it("[CM10] a version stays text whatever the order of dates", () =>
  assert.deepStrictEqual(read("1.2.10", ",", { dateOrder: "dmy" }), ["1.2.10"]))

it.for<readonly [cells: string, values: ReadonlyArray<unknown>, delimiter?: string]>([
  ["0|1", [0, 1]],
  ["46053", [46_053]],
  ["47.376", [47.376]],
  ["19.90|5|0.25", [19.9, 5, 0.25]],
  ["0.15780|0.2", [0.1578, 0.2]],
  ["1.0|2.25", [1, 2.25]],
  ["1e-7|1.5E+21|1.0E10", [1e-7, 1.5e21, 1e10]],
  ["0.10000000000000001", [0.1]],
  ["1,234|1,234,567", [1234, 1_234_567]],
  ["1.234,50|2,5", [1234.5, 2.5], ";"],
  ["9999-12-31|2026-1-2", [new Date("9999-12-31"), new Date("2026-01-02")]],
  ["TRUE|false", [true, false]],
  ["01.02.2026|31.01.2026", [new Date("2026-02-01"), new Date("2026-01-31")]],
  ["2026-01-31 01:00:00.250000+01", [new Date("2026-01-31T00:00:00.250Z")]]
])("[CM10] %s is certain", ([cells, values, delimiter]) =>
  assert.deepStrictEqual(read(cells, delimiter), values)
)
