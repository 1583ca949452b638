/** What the form of a document does with the text of a control, and with the changes of another user. */
import { assert, it } from "@effect/vitest"
import { merge } from "../src/page/documentChanges.ts"
import { controlFor } from "../src/page/formControls.ts"

const parse = (kind: string, stored: unknown, typed: string) =>
  controlFor({ kind, name: "a", isNullable: false, isOptional: false, choices: [] }, stored).parse(
    typed
  )

it("keeps the line breaks of a text, and the digits of a number", () => {
  assert.deepStrictEqual(parse("text", "a\r\nb", "a\nb\nc"), { value: "a\r\nb\r\nc" })
  assert.deepStrictEqual(parse("number", 1, " -1.5e3 "), { value: -1500 })
  for (const typed of ["1,5", "9007199254740993", "0x10", ""])
    assert.isString(parse("number", 1, typed))
  assert.isString(parse("json", [], "[9007199254740993]"))
})

it("keeps a time in the hour that comes twice, and refuses one that is skipped", ({
  onTestFinished
}) => {
  const { TZ } = process.env
  onTestFinished(
    () => void (TZ === undefined ? delete process.env["TZ"] : (process.env["TZ"] = TZ))
  )
  process.env["TZ"] = "America/New_York"
  for (const hour of ["05", "06"])
    assert.deepStrictEqual(
      parse("date", { $date: `2026-11-01T${hour}:30:12.000Z` }, "2026-11-01T01:30:13"),
      {
        value: { $date: `2026-11-01T${hour}:30:13.000Z` }
      }
    )
  assert.strictEqual(
    parse("date", undefined, "2026-03-08T02:30"),
    "This time does not exist because of a clock change."
  )
})

it("merges the changes of two users inside an object", () => {
  const base = { address: { city: "Cairo" }, note: "old", votes: 1 }
  const mine = { address: { city: "Rome" }, votes: 2 }
  const theirs = { address: { city: "Cairo", zip: "1" }, note: "old", votes: 3 }
  assert.deepStrictEqual(merge(base, mine, theirs), {
    address: { city: "Rome", zip: "1" },
    votes: 2
  })
})
