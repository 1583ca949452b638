import { assert, it, vi } from "@effect/vitest"
import { displayWidth } from "effect/cli/CliOutput"
import { table } from "../src/terminal/Output.ts"

const cells = ["plain", "é", "e\u0301", "ファイル", "1️⃣", "👩🏽‍💻", "🇩🇪🇫🇷", "\u1112\u1161\u11ab", "a…"]
const columns = { TEXT: (cell: string) => cell, END: () => "end" }

it("a table aligns wide and combined characters", () => {
  const widths = table(cells, columns).split("\n").map(displayWidth)
  assert.deepStrictEqual([...new Set(widths)], [13])
})

it("a table does not segment each cell, which takes kilobytes", ({ onTestFinished }) => {
  const segment = vi.spyOn(Intl.Segmenter.prototype, "segment")
  onTestFinished(() => segment.mockRestore())
  table(
    Array.from({ length: 1000 }, (_, row) => `${cells[row % cells.length]} ${row}`),
    columns
  )
  assert.isBelow(segment.mock.calls.length, 50)
})
