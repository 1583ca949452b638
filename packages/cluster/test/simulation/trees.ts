/** Draws bodies with branches, races, children, signals and failures, and checks that their compensations balance. */
import type { Random } from "@distri/simulation"

/**
 * Each step has a compensation, and so have a signal that is `paid` and a child.
 *
 * - `call`: an activity. `write`: a transactional one. `block`: `transact`.
 * - `refusal`: an activity that fails. `veto`: a signal that does. `check`: the body fails after a step. `slip`: at once.
 * - `caught`: its parts run side by side, and the body goes on if one fails. `group`: they share a compensation.
 */
const leaves = ["call", "write", "block", "block", "paid", "sleep"] as const
const failures = ["refusal", "veto", "check", "slip"] as const
const forks = ["sequence", "sequence", "all", "all", "race", "caught", "group", "child"] as const

export interface Tree {
  readonly name: string
  readonly kind: (typeof leaves | typeof failures | typeof forks)[number]
  /** How long it works or sleeps, or when its signal comes after the start of the run. */
  readonly ms: number
  readonly concurrency: number
  readonly parts: ReadonlyArray<Tree>
}

const draw = (random: Random, name: string, depth: number): Tree => {
  const isFork = depth === 0 || (depth < 3 && random.chance(0.45))
  const kind = isFork ? random.pick(forks) : random.pick(random.chance(0.15) ? failures : leaves)
  const parts = Array.from({ length: isFork ? random.integer(2, 3) : 0 }, (_, index) =>
    draw(random, `${name}.${index}`, depth + 1)
  )
  const ms = random.pick([0, 0, 0, 20, 100, 400, 900])
  return { name, kind, ms, concurrency: random.pick([2, 3, 3]), parts }
}

/** The body of a run. Half of them fail at their end, after a replay. */
export const drawTree = (random: Random, name: string): Tree => {
  const leaf = (kind: Tree["kind"]) => ({
    name: `${name}.${kind}`,
    kind,
    ms: 1,
    concurrency: 1,
    parts: []
  })
  const ending = random.chance(0.5) ? [leaf("sleep"), leaf("slip")] : []
  const parts = [leaf("block"), draw(random, `${name}.0`, 0), ...ending]
  return { name, kind: "child", ms: 0, concurrency: 1, parts }
}

/** What a run does itself, without the steps of its children. */
const within = (tree: Tree): ReadonlyArray<Tree> =>
  tree.kind === "child" ? [tree] : [tree, ...tree.parts.flatMap(within)]

export const stepsOf = (run: Tree) => run.parts.flatMap(within)

/** The run and its children, at any depth. */
export const runsOf = (run: Tree): ReadonlyArray<Tree> => [
  run,
  ...stepsOf(run).flatMap((step) => (step.kind === "child" ? runsOf(step) : []))
]

export const signalsOf = (root: Tree) =>
  runsOf(root).flatMap((run) =>
    stepsOf(run)
      .filter(({ kind }) => kind === "paid" || kind === "veto")
      .map((step) => ({ run, step }))
  )

export interface Facts {
  /** `open` if the run has never started. */
  readonly stateOf: (run: Tree) => string
  /** Whether the effect of a step has happened, or the body has got a signal or the end of a group. */
  readonly hasHappened: (step: Tree) => boolean
  /** The names of the compensated steps, in the order of their compensations. */
  readonly undone: ReadonlyArray<string>
}

export const judge = (root: Tree, { hasHappened, stateOf, undone }: Facts): Array<string> =>
  runsOf(root).flatMap((run) => {
    const state = stateOf(run)
    const problems = state === "died" ? ["it has a defect"] : []
    for (const step of stepsOf(run)) {
      const isDone = step.kind === "child" ? stateOf(step) === "completed" : hasHappened(step)
      const count = undone.filter((name) => name === step.name).length
      if (count !== Number(isDone && state !== "completed"))
        problems.push(
          `the ${step.kind} ${step.name} has ${isDone ? "" : "not "}happened, and is compensated ${count} times`
        )
    }
    for (const { parts } of [run, ...stepsOf(run).filter(({ kind }) => kind === "sequence")])
      for (const [index, { kind, name }] of parts.entries()) {
        const at = kind === "paid" ? -1 : undone.indexOf(name)
        const later = parts.slice(index + 1).flatMap(within)
        const wrong = later.find(
          (step) => step.kind !== "paid" && at >= 0 && undone.indexOf(step.name) > at
        )
        if (wrong !== undefined) problems.push(`${name} is compensated before ${wrong.name}`)
      }
    return problems.map((problem) => `${run.name} has ended as ${state}, and ${problem}`)
  })
