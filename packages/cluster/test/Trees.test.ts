/** Drawn bodies on one node without faults, where even an activity without a result has had its effect. */
// @module-tag long
import { Random } from "@distri/simulation"
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { simulated } from "../../harness/simulated.ts"
import { eventually } from "./cloud.ts"
import { readSteps } from "./ledger.ts"
import { describeRun, makeCloud, summary } from "./runners.ts"
import { Branch, layerOf, sendSignal, undoneIn } from "./simulation/Branch.ts"
import { drawTree, judge, runsOf, signalsOf, type Tree } from "./simulation/trees.ts"

const play = Effect.fnUntraced(function* (tree: Tree, cancelMs: number | undefined) {
  const id = yield* Branch.execute({ id: tree.name }, { discard: true })
  const signals = signalsOf(tree).map(({ run, step }) =>
    Effect.delay(sendSignal(run.name, step.name, step.kind === "veto"), step.ms)
  )
  const cancels = cancelMs === undefined ? [] : [Effect.delay(Branch.interrupt(id), cancelMs)]
  yield* Effect.all([...signals, ...cancels], { concurrency: "unbounded" })
})

const stateOf = ({ name }: Tree) =>
  Effect.flatMap(Branch.executionId({ id: name }), (id) => describeRun(id, Branch._tag)).pipe(
    Effect.map(({ isDefect, state }) => (isDefect ? "died" : state)),
    Effect.orElseSucceed(() => "open")
  )

const allEnded = eventually(summary, ({ workflows }) =>
  workflows.every(({ runs }) => !runs.running && !runs.suspended)
)

const check = Effect.fnUntraced(function* (from: number, count: number) {
  const { deploy, logs, run } = yield* makeCloud()
  const plans = Array.from({ length: count }, (_, index) => {
    const random = new Random(from + index, "trees")
    const tree = drawTree(random, `t${from + index}`)
    return { tree, cancelMs: random.chance(0.2) ? random.integer(0, 500) : undefined }
  })
  const happened = new Set<string>()
  const observer = {
    executes: (step: string) => {
      assert.isFalse(happened.has(step), `${step} runs again`)
      happened.add(step)
      return step
    },
    passes: (step: string) => void happened.add(step)
  }
  const trees = plans.map(({ tree }) => tree)
  yield* deploy(layerOf(trees, observer))
  yield* run(
    Effect.forEach(plans, ({ cancelMs, tree }) => play(tree, cancelMs), { concurrency: 10 })
  )
  yield* run(Effect.timeout(allEnded, "2 minutes"))
  const ledger = yield* run(readSteps)
  const runs = trees.flatMap(runsOf)
  const states = yield* run(Effect.forEach(runs, stateOf))
  const problems = trees.flatMap((tree) =>
    judge(tree, {
      stateOf: (each) => states[runs.indexOf(each)]!,
      hasHappened: ({ name }) => name in ledger || happened.has(name),
      undone: undoneIn(ledger, tree)
    })
  )
  assert.deepEqual([...problems, ...logs.filter((line) => !line.startsWith("slow query"))], [])
  assert.includeMembers(states, ["completed", "failed"])
})

const [quick, more] = [12, 60]

simulated("[WF77] in drawn bodies, the compensations balance the effects", () => check(0, quick))
for (let round = 0; round < Number(process.env["RUNS"] ?? 1); round++)
  simulated(`[WF77] further drawn bodies balance (${round})`, () =>
    check(quick + round * more, more)
  )
