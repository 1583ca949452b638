/**
 * For make.ts: asserts that an archive has each unfinished state. It reads the internal collections
 * of 0.3.0, so open.ts must not use it.
 */
import type { Backup } from "distri"
import { type Fields, Tree } from "distri/store"
import * as assert from "node:assert/strict"
import type * as History from "./history.ts"
import { outbox } from "./parts/accounts.ts"
import { same } from "./parts/calls.ts"
import { after, before } from "./parts/cascade.ts"

const isBetween = (subject: string, count: number, low: number, high: number) => {
  assert.ok(low < count && count < high, `${count} ${subject} are not between ${low} and ${high}`)
  console.log(`  ${count} ${subject}`)
}

export const checkUnfinished = ({ state }: Backup.Backup, stored: History.Stored) => {
  const find = (collection: string, fields: Fields = {}) => {
    const { documents } = Tree.get(state.collections, collection)!
    const all = Array.from(Tree.entries(documents), ([, { document }]) => document)
    return all.filter((document) =>
      Object.entries(fields).every(([name, value]) => document[name] === value)
    )
  }
  const count = (collection: string, fields?: Fields) => find(collection, fields).length

  same("the projects", find("projects"), after.projects)
  for (const name of ["tasks", "comments"] as const) {
    isBetween(name, count(name), after[name].length, before[name].length)
  }
  const cleared = after.entries.filter(({ taskId }) => taskId === null)
  isBetween("cleared entries", count("entries", { taskId: null }), 0, cleared.length)
  for (const collection of ["projects", "tasks"]) {
    assert.ok(
      count("distri--cascades-v1", { collection }) > 0,
      `no cascade of ${collection} is left; try again`
    )
  }

  isBetween("migrated prices", count("prices", { version: 2 }), 0, count("prices"))

  same("the waiting emails", count(outbox), 2)
  same("the emails in their first attempt", count(outbox, { kind: "code", attempts: 1 }), 1)
  assert.ok(Number(find(outbox, { kind: "reset" })[0]!["attempts"]) > 1)
  assert.ok(find("auth-verification").some(({ value }) => String(value).startsWith("sealed.")))

  const linesOf = (_id: string) => find("traces", { _id })[0]!["lines"]
  for (const { kind, lines } of stored.runs) {
    same(`the steps of ${kind}`, linesOf(kind), lines)
    assert.match(lines.at(-1)!, /^cancel hotel/)
  }
  const steps = "distri--cluster-steps"
  same("the late activities", count(steps, { name: "call hotel", isLate: true }), 2)
  same("the cancelled children", count(steps, { kind: "child", isLate: true }), 1)
  same("the nested steps", count(steps, { name: "book hotel", isNested: true }), 3)
  same("the jobs of compensations", count(steps, { kind: "text", isCompensation: true }), 1)

  same("the reminders", linesOf("reminders"), ["begin withdrawn"])
  same("the withdrawn jobs", count("distri--cluster-jobs", { isWithdrawn: true }), 1)

  assert.ok(
    find("distri--file-holds-v1", { _id: "cursor" })[0]?.["noted"],
    "the file sweeper has noted no time"
  )
}
