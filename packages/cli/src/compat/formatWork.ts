/** Prints how the workflows, entities, queues and topics of two releases differ. */
import * as Array from "effect/Array"
import type { Definition, Kind } from "./release.ts"
import type { compareWork, Comparison, Difference } from "./work.ts"

export const formatWork = (
  definitions: ReadonlyArray<Definition>,
  { newWork, oldWork }: ReturnType<typeof compareWork>
): ReadonlyArray<string> => [
  ...Object.entries(headings).flatMap(([kind, heading]) => {
    const names = definitions.filter((one) => one.kind === kind).map(({ name }) => name)
    return names.length === 0 ? [] : [`${heading}: ${Array.dedupe(names).join(", ")}`]
  }),
  ...formatComparison("Old work, new nodes", oldWork, { ...labels, waits: "waits forever" }),
  ...formatComparison(
    "New work, old nodes (during the deploy, or after a rollback)",
    newWork,
    labels
  ),
  "Not compared: anything that is not exported, such as the steps inside a workflow's body, and their order."
]

const headings: Record<Kind, string> = {
  workflow: "Workflows",
  activity: "Activities",
  deferred: "Deferreds",
  message: "Entity messages",
  queue: "Queues",
  topic: "Topics"
}

const labels: Record<Difference["outcome"], string> = {
  waits: "waits",
  fails: "calls fail",
  unsafe: "is unsafe",
  dropped: "is dropped",
  check: "check"
}

/** Prints each advice once, below the differences that it is for. */
const formatComparison = (title: string, { differences }: Comparison, labelOf: typeof labels) => [
  `${title}:${differences.length === 0 ? " compatible" : ""}`,
  ...Object.entries(Array.groupBy(differences, ({ advice }) => advice)).flatMap(
    ([advice, group]) => [
      ...group.map(
        ({ kind, name, new: next, old, outcome, path }) =>
          `  ${labelOf[outcome].padEnd(15)}  ${`${kind} ${name} ${path}`.trim()}: the old release has ${old}, the new has ${next}`
      ),
      `${" ".repeat(19)}${advice}`
    ]
  )
]
