/** Starts, signals and cancels the planned runs, waits for their end, and compares it with what was stored. */
import { Client, SummarizeWork } from "@distri/core"
import { Array as Arr, Effect, Schedule } from "effect"
import { readSteps, settle } from "../ledger.ts"
import { undoneIn } from "./Branch.ts"
import {
  childOf,
  type Plan,
  type PlannedRun,
  type PlannedTree,
  type Script,
  stepName
} from "./plan.ts"
import {
  Await,
  Cancel,
  CancelTree,
  Offer,
  type Outcome,
  Poll,
  PollTree,
  Signal,
  SignalTree,
  Start,
  StartInMutation,
  StartTree
} from "./program.ts"
import * as Trees from "./trees.ts"
import type { Witness } from "./Witness.ts"

type Ledger = Readonly<Record<string, ReadonlyArray<string>>>

const patienceSeconds = 60
const cancelled: Outcome = { state: "cancelled", text: "" }

/** Repeats a call until it is acknowledged. A defect of its handler is an answer too. */
const surely = <A, E extends { readonly _tag: string }, R>(call: Effect.Effect<A, E, R>) =>
  Effect.retry(call, {
    while: ({ _tag }) => _tag !== "ServiceFailed",
    schedule: Schedule.spaced(100)
  })

/** Returns the outcome that its caller has got, if it has one. */
const steer = Effect.fnUntraced(function* (run: PlannedRun, witness: Witness) {
  const { call } = yield* Client
  const { cancelAt, script, start, startAt } = run
  const starting = Effect.gen(function* () {
    yield* Effect.sleep(startAt)
    if (start === "await" && cancelAt === undefined) return yield* surely(call(Await, script))
    yield* surely(start === "mutation" ? call(StartInMutation, script) : call(Start, script))
    witness.reached.add(script.id)
    if (start !== "await") return undefined
    return yield* Effect.catchIf(
      surely(call(Await, script)),
      ({ message }) => message.includes("cancelled"),
      () => Effect.succeed(cancelled)
    )
  })
  // A run that does not exist yet cannot be cancelled.
  const cancelling = Effect.andThen(surely(call(Start, script)), surely(call(Cancel, script)))
  const signalling = Effect.forEach(
    run.signals,
    ({ at, step }) => Effect.delay(surely(call(Signal, { script, step })), at),
    { concurrency: "unbounded" }
  )
  const [answer] = yield* Effect.all(
    [
      starting,
      signalling,
      cancelAt === undefined ? Effect.void : Effect.delay(cancelling, cancelAt)
    ],
    { concurrency: "unbounded" }
  )
  return answer
})

const steerTree = Effect.fnUntraced(function* ({ cancelAt, startAt, tree }: PlannedTree) {
  const { call } = yield* Client
  const start = surely(call(StartTree, tree.name))
  const signals = Trees.signalsOf(tree).map(({ run: { name: id }, step: { kind, ms, name } }) =>
    Effect.delay(
      surely(call(SignalTree, { id, step: name, isVeto: kind === "veto" })),
      startAt + ms
    )
  )
  const cancel = Effect.andThen(start, surely(call(CancelTree, tree.name)))
  const cancels = cancelAt === undefined ? [] : [Effect.delay(cancel, cancelAt)]
  yield* Effect.all([Effect.delay(start, startAt), ...signals, ...cancels], {
    concurrency: "unbounded"
  })
})

const judgeTree = Effect.fnUntraced(function* (tree: Trees.Tree, ledger: Ledger, witness: Witness) {
  const { call } = yield* Client
  const states = new Map<Trees.Tree, string>()
  for (const run of Trees.runsOf(tree))
    states.set(run, (yield* surely(call(PollTree, run.name))).state)
  witness.count(`trees ${states.get(tree)}`)
  const undone = undoneIn(ledger, tree)
  for (const _ of undone) witness.count("compensations in trees")
  // An activity that has lost its node has no result to compensate.
  const hasHappened = ({ name }: Trees.Tree) =>
    name in ledger || witness.stored.has(name) || witness.passed.has(name)
  witness.problems.push(
    ...Trees.judge(tree, { hasHappened, stateOf: (run) => states.get(run)!, undone })
  )
})

const offer = Effect.fnUntraced(function* ({ delayMs, errand }: Plan["errands"][number]) {
  const { call } = yield* Client
  const idempotencyKey = `${errand.key}/${errand.turn}`
  yield* Effect.delay(surely(call(Offer, errand, { idempotencyKey })), delayMs)
})

const judgeErrands = ({ errands }: Plan, ledger: Ledger): Array<string> =>
  Object.entries(Arr.groupBy(errands, ({ errand }) => errand.key)).flatMap(([key, all]) => {
    const expected = all.map(({ errand: { turn } }) => `${turn} after ${turn}`).join()
    return ledger[key]?.join() === expected
      ? []
      : [`the jobs of ${key} have written [${ledger[key]}]`]
  })

const findUnfinished = Effect.fnUntraced(function* (runs: ReadonlyArray<PlannedRun>) {
  const { call } = yield* Client
  for (const { script } of runs)
    if ((yield* call(Poll, script)).state === "open") return [`${script.id} does not end`]
  const { queues, workflows } = yield* call(SummarizeWork, undefined)
  const open = ["running", "suspended", "waiting", "set-aside", "pending"]
  return [...workflows.map((each) => each.runs), ...queues.map(({ jobs }) => jobs)]
    .flatMap((counts) => Object.entries(counts))
    .filter(([state, count]) => open.includes(state) && count > 0)
    .map(([state, count]) => `${count} runs or jobs are still ${state}`)
})

/** `mayBeCancelled`: it, or its parent, was told to. */
const judge = Effect.fnUntraced(function* (
  script: Script,
  mayBeCancelled: boolean,
  ledger: Ledger,
  witness: Witness
): Effect.fn.Return<Outcome, unknown, Client> {
  const outcome = yield* surely((yield* Client).call(Poll, script))
  const { state, text } = outcome
  const require = (holds: boolean, problem: string) => {
    if (!holds) witness.problems.push(`${script.id} has ended as ${state} (${text}), ${problem}`)
  }
  const names = script.steps.map((_, index) => stepName(script, index))
  witness.count(`runs ${state}`)
  if (state === "cancelled") require(mayBeCancelled, "and nobody has cancelled it")
  else {
    const expected = { succeeds: "completed", fails: "failed", waits: "cancelled" }[script.ending]
    const values = names.map((name) => witness.values.get(name)).join()
    require(state === expected && text === values, `and not as ${expected} (${values})`)
  }
  for (const [index, step] of script.steps.entries()) {
    const name = names[index]!
    if (step.kind === "child" && witness.reached.has(name))
      yield* judge(childOf(name, step), mayBeCancelled, ledger, witness)
    if (!["write", "block", "job"].includes(step.kind)) continue
    const [done = [], undone = []] = [ledger[name], ledger[`${name}.undo`]]
    const result = witness.values.get(name) ?? witness.stored.get(name) ?? ""
    require(done.join() === result, `and ${name} has written [${done}], with the result ${result}`)
    if (step.kind === "job") continue
    if (state === "completed")
      require(!witness.begun.has(`${name}.undo`), `and ${name} was compensated`)
    else require(undone.length === done.length, `and [${done}] is undone by [${undone}]`)
    if (undone.length > 0) witness.count("compensations")
  }
  return outcome
})

/** Tells `witness` what has ended wrong. Fails if something does not end. */
export const run = Effect.fnUntraced(function* (plan: Plan, witness: Witness) {
  const { errands, runs, trees } = plan
  const steering = Effect.forEach(runs, (each) => steer(each, witness), {
    concurrency: "unbounded"
  })
  const steeringTrees = Effect.forEach(trees, steerTree, { concurrency: "unbounded" })
  const [answers] = yield* Effect.all([steering, steeringTrees, Effect.forEach(errands, offer)], {
    concurrency: 3
  }).pipe(
    Effect.timeoutOrElse({
      duration: patienceSeconds * 1000,
      orElse: () => Effect.fail(new Error("a caller has no answer"))
    })
  )
  yield* settle(patienceSeconds, findUnfinished(runs))
  const ledger = yield* surely(readSteps)
  witness.problems.push(...judgeErrands(plan, ledger))
  for (const { tree } of trees) yield* judgeTree(tree, ledger, witness)
  for (const [index, { cancelAt, script }] of runs.entries()) {
    const outcome = yield* judge(script, cancelAt !== undefined, ledger, witness)
    const [answer, stored] = [answers[index] ?? outcome, outcome].map((one) => JSON.stringify(one))
    if (answer !== stored)
      witness.problems.push(`the caller of ${script.id} has got ${answer}, and not ${stored}`)
  }
})
