/** Decides which rules of the specification a stage must prove, and whether its tests have done so. */
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import type { Stage } from "./stages.ts"

export interface Test {
  readonly name: string
  readonly stage: Stage
  /** `excused`: this machine lacks a program that the test needs. */
  readonly outcome: "passed" | "excused" | "other"
}

/** The id of each rule on the root page and the pages of the packages, as often as it occurs. */
export const rulesIn = (root: string): ReadonlyArray<string> =>
  globSync(["SPEC.md", "packages/*/SPEC.md"], { cwd: root }).flatMap(
    (page) => readFileSync(join(root, page), "utf8").match(/(?<=^- )[A-Z]{2,3}\d+(?=\. )/gm) ?? []
  )

/** The ids of rules in the names of tests. */
const namedBy = (tests: ReadonlyArray<Test>): ReadonlySet<string> =>
  new Set(tests.flatMap(({ name }) => name.match(/(?<=\[)[A-Z]{2,3}\d+(?=\])/g) ?? []))

/** A tag or an id in a form that has no effect. */
const mistake = /@(long|e2e|repeat)|\[[a-z]{2,3}\d+\]|\[[A-Z]{2,3}\d+,/

/** A rule is due in the earliest of these stages that has a test for it, or else in the first. */
const provingStages = ["first", "second", "e2e"] as const

export const ruleCoverage = (
  rules: ReadonlyArray<string>,
  tests: ReadonlyArray<Test>,
  stage: Stage
) => {
  // Most machines lack the third-party data, so a rule must not depend on it.
  const usable = tests.filter(({ name }) => !name.includes("DISTRI_DATA"))
  const named = provingStages.map((one) => namedBy(usable.filter((test) => test.stage === one)))
  const dueStageOf = (id: string) => provingStages.find((_, at) => named[at]!.has(id)) ?? "first"
  const passed = namedBy(usable.filter(({ outcome }) => outcome === "passed"))
  const excused = namedBy(usable.filter(({ outcome }) => outcome === "excused"))

  const due = rules.filter((id) => dueStageOf(id) === stage)
  const unproven = due.filter((id) => !passed.has(id))
  return {
    proven: due.filter((id) => passed.has(id)),
    unchecked: unproven.filter((id) => excused.has(id)),
    problems: [
      ...rules.filter((id, at) => rules.indexOf(id) < at).map((id) => `${id} names two rules`),
      ...unproven
        .filter((id) => !excused.has(id))
        .map((id) => `${id} has no test that ran and passed in the ${stage} stage`),
      ...[...namedBy(tests)]
        .filter((id) => !rules.includes(id))
        .map((id) => `${id} is in no SPEC.md`),
      ...tests
        .filter(({ name }) => mistake.test(name))
        .map(
          ({ name }) =>
            `"${name}": write rules as in [CL1] [CL2], and tags as in packages/harness/tags.ts`
        )
    ]
  }
}
