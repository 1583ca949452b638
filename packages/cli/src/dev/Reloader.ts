/** Keeps the nodes and the gateway of `distri dev` on the newest program that compiles (DA7). */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { relative } from "node:path"
import type { LocalCloud, LocalNode } from "./LocalCloud.ts"
import type { LocalGateway } from "./LocalGateway.ts"
import { ProgramProcess } from "./ProgramProcess.ts"
import {
  candidates,
  describeHold,
  isGatewaysTurn,
  nextRestarts,
  type Reports
} from "./restartPolicy.ts"

/** Much longer than an election, also on a busy machine. */
const overdueMs = 10_000

/** Whether the node has never started, or has loaded a file that has changed since. */
const isOutdated = ({ process }: LocalNode) =>
  process === undefined || process.changedFile() !== undefined

/** Checks that the program compiles. The process knows which files have changed since. */
export const compile = Effect.fnUntraced(function* (main: string) {
  const process = yield* Effect.acquireRelease(
    Effect.sync(() => ProgramProcess.compile(main)),
    (each) => each.stop(0)
  )
  const error =
    (yield* process.exited) === 0
      ? undefined
      : `The program does not compile. No node restarts until it does.\n\n${process.output}`
  return { process, error }
}, Effect.scoped)

interface Options {
  /** The result of `compile`, if that has run. */
  readonly compiled?: Effect.Success<ReturnType<typeof compile>>
  readonly gateway?: LocalGateway | undefined
}

/** Returns a function that asks the nodes whose turn it is what they know of the log. */
const makeAsk = (cloud: LocalCloud) => {
  let last = { situation: "", sinceMs: 0 }
  return Effect.fnUntraced(function* (due: ReadonlyArray<LocalNode>): Effect.fn.Return<Reports> {
    const nowMs = Number((yield* Clock.monotonicTimeNanos) / 1_000_000n)
    const situation = [...cloud.nodes.map(({ state }) => state), due.length].join()
    if (situation !== last.situation) last = { situation, sinceMs: nowMs }
    const reports = yield* Effect.forEach(due, (node) => cloud.ask(node), {
      concurrency: "unbounded"
    })
    return {
      byName: new Map(due.map(({ name }, index) => [name, reports[index]])),
      isOverdue: nowMs - last.sinceMs >= overdueMs
    }
  })
}

/** `main` is the path of the program's entry file. */
export const makeReloader = (
  main: string,
  cloud: LocalCloud,
  log: (text: string) => void,
  { compiled, gateway }: Options = {}
) => {
  /** True from the first restart of a node until all nodes run again. */
  let isRestarting = false
  /** True from a change until it is in effect everywhere. The first start is no change. */
  let isChanging = false
  let hold: string | undefined
  const ask = makeAsk(cloud)

  const logProblem = () => {
    if (compiled?.error !== undefined) log(compiled.error)
    else if (compiled?.process.serves && gateway === undefined)
      log("the program has a gateway now; start distri dev again to run it")
  }

  const logArrival = () => {
    if (isRestarting) log(`all nodes run the current ${relative(".", main)}`)
    isRestarting = false
    if (!isChanging || gateway?.isCurrent() === false) return
    isChanging = false
    log(`the change is in effect on all nodes${gateway ? " and the gateway" : ""}`)
  }

  const step = Effect.gen(function* () {
    const changedFile = compiled?.process.changedFile()
    if (changedFile !== undefined) log(`${relative(".", changedFile)} changed`)
    if (changedFile !== undefined || compiled === undefined) {
      isChanging ||= changedFile !== undefined
      hold = undefined
      compiled = yield* compile(main)
      return logProblem()
    }
    if (compiled.error !== undefined) return
    const { nodes } = cloud
    // Processes, because the user may start a node while the others are asked.
    const outdated = new Set(nodes.filter(isOutdated).map(({ process }) => process))
    const runsOutdated = ({ process }: LocalNode) => outdated.has(process)
    const reports = yield* ask(candidates(nodes, runsOutdated))
    const isGatewayOutdated = gateway?.isOutdated() === true
    // Since the start of this step, a newer change may have come. The next step compiles that first.
    if (compiled.process.changedFile()) return
    // Only a process knows the files that it loads while it runs.
    isChanging ||= Array.from(outdated).some(Boolean) || (isGatewayOutdated && gateway.isServing)
    const newHold = isChanging ? describeHold(nodes, runsOutdated, reports) : undefined
    if (newHold !== undefined && newHold !== hold) log(newHold)
    hold = newHold
    const toRestart = nextRestarts(nodes, runsOutdated, reports)
    if (isGatewayOutdated && isGatewaysTurn(gateway, nodes, candidates(nodes, runsOutdated)))
      yield* gateway.restart
    isRestarting ||= toRestart.length > 0
    yield* Effect.forEach(toRestart, (node) => cloud.restart(node), { concurrency: "unbounded" })
    if (outdated.size === 0 && nodes.every(({ state }) => state === "running")) logArrival()
  })

  return {
    // Polls, because file events are unreliable in containers, and with editors that replace files.
    run: Effect.andThen(
      Effect.sync(logProblem),
      Effect.repeat(step, Schedule.spaced("200 millis"))
    ),
    compileError: () => compiled?.error,
    /** What keeps the latest change from taking effect, if anything does. */
    hold: () => hold
  }
}
