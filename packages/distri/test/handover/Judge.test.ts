import { assert, describe, it } from "@effect/vitest"
import { Judge } from "./Judge.ts"
import type { Mark, Order, Report } from "./program/services.ts"

const run = "a"
const order: Order = { id: run, kind: "sleep", gate: 0, napMs: 100 }
const marks: ReadonlyArray<Mark> = ["first", "after nap 0", "last"].map((step, at) => ({
  step,
  value: `value ${at}`,
  atMs: 100 * at
}))
const rows = marks.map((mark) => ({ ...mark, run }))
const reports = rows.flatMap((row): Array<Report> => [
  { ...row, _tag: "Began" },
  { ...row, _tag: "Got" }
])

const verdict = ({ ledger = rows, more = [] as Array<Report>, result = marks }) => {
  const causes: Array<string> = []
  const judge = new Judge((_, cause) => causes.push(cause))
  for (const report of [...more, ...reports]) judge.hear(report)
  judge.judge(new Map([[order, result]]), ledger)
  return causes.join("\n")
}

describe("the judge of the handover", () => {
  it("accepts a run that is right", () => assert.equal(verdict({}), ""))

  it("finds a stored step that ran again", () => {
    const again = { run, step: "first", atMs: 1 }
    assert.include(verdict({ more: [{ ...again, _tag: "Began" }] }), "began again")
    assert.include(verdict({ more: [{ ...again, _tag: "Got", value: "other" }] }), "two results")
  })

  it("finds a write that is lost or made twice", () => {
    assert.include(verdict({ ledger: rows.slice(1) }), "wrote 0 times")
    assert.include(verdict({ ledger: [...rows, rows[0]!] }), "wrote 2 times")
  })

  it("finds a wrong result, and a sleep that ends early", () => {
    assert.include(verdict({ result: marks.slice(0, 2) }), "a returned")
    assert.include(verdict({ result: marks.with(1, { ...marks[1]!, atMs: 99 }) }), "woke early")
  })
})
