/** Keeps the nodes and the gateway of `distri dev` on the newest program that starts (DA7). */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { relative } from "node:path"
import type { LocalCloud, LocalNode } from "./LocalCloud.ts"
import {
  candidates,
  describeHold,
  isGatewaysTurn,
  nextRestarts,
  type Reports
} from "./restartPolicy.ts"
import type { Rejection, Runner } from "./Runner.ts"

/** Much longer than an election, also on a busy machine. */
const overdueMs = 10_000

/** Returns a function that asks the nodes whose turn it is what they know of the log. */
const makeAsk = (cloud: LocalCloud) => {
  let last = { situation: "", sinceMs: 0 }
  return Effect.fnUntraced(function* (due: ReadonlyArray<LocalNode>): Effect.fn.Return<Reports> {
    const nowMs = Number((yield* Clock.monotonicTimeNanos) / 1_000_000n)
    const situation = [...cloud.nodes.map(({ state }) => state), due.length].join()
    if (situation !== last.situation) last = { situation, sinceMs: nowMs }
    // The restart of a single node depends on no report.
    const asked = cloud.nodes.length === 1 ? [] : due
    const reports = yield* Effect.forEach(asked, (node) => cloud.ask(node), {
      concurrency: "unbounded"
    })
    return {
      byName: new Map(asked.map(({ name }, index) => [name, reports[index]])),
      isOverdue: nowMs - last.sinceMs >= overdueMs
    }
  })
}

/** `gateway` is given if it has a process of its own. */
export const makeReloader = (cloud: LocalCloud, log: (text: string) => void, gateway?: Runner) => {
  const { nodes } = cloud
  const runners = [...nodes.map(({ runner }) => runner), ...(gateway ? [gateway] : [])]
  /** True from a change until it is in effect everywhere, or has failed. The first start is no change. */
  let isChanging = false
  let rejection: Rejection | undefined
  let hold: string | undefined
  const ask = makeAsk(cloud)

  /** Returns whether the program, as it is now, has failed somewhere. */
  const noteRejection = () => {
    const found = runners.find((each) => each.rejection && !each.changedFile())?.rejection
    if (found && rejection === undefined) log(found.summary)
    if (found) isChanging = false
    return (rejection = found) !== undefined
  }

  const step = Effect.gen(function* () {
    if (noteRejection()) return
    const changedFiles = runners.map((runner) => runner.changedFile())
    const changedFile = changedFiles.find(Boolean)
    if (changedFile !== undefined && !isChanging) log(`${relative(".", changedFile)} changed`)
    isChanging ||= changedFile !== undefined
    const outdated = runners.filter((runner, index) => changedFiles[index] || runner.isDue)
    const isOutdated = ({ runner }: LocalNode) => outdated.includes(runner)
    const reports = yield* ask(candidates(nodes, isOutdated))
    const newHold = isChanging ? describeHold(nodes, isOutdated, reports) : undefined
    if (newHold !== undefined && newHold !== hold) log(newHold)
    hold = newHold
    const toRestart = nextRestarts(nodes, isOutdated, reports)
    if (gateway && (outdated.includes(gateway) || hasDied(gateway))) {
      const isServing = gateway.url !== undefined
      if (isGatewaysTurn({ isServing }, nodes, candidates(nodes, isOutdated)))
        yield* gateway.update()
    }
    yield* Effect.forEach(toRestart, (node) => cloud.restart(node), { concurrency: "unbounded" })
    const hasArrived =
      changedFile === undefined &&
      runners.every((runner) => !runner.isUpdating && !runner.rejection) &&
      nodes.every(({ state }) => state === "running")
    // An update may have ended during this step, and its files may have changed again.
    if (!isChanging || !hasArrived || runners.some((runner) => runner.changedFile())) return
    isChanging = false
    const where = nodes.length === 1 ? "" : ` on all nodes${gateway ? " and the gateway" : ""}`
    log(`the change is in effect${where}`)
  })

  return {
    // Polls, because file events are unreliable in containers, and with editors that replace files.
    run: Effect.repeat(step, Schedule.spaced(nodes.length === 1 ? "100 millis" : "200 millis")),
    /** Why the program does not start. */
    error: () => rejection?.text,
    /** What keeps the latest change from taking effect, if anything does. */
    hold: () => hold
  }
}

const hasDied = ({ isUpdating, process }: Runner) => !isUpdating && process?.isAlive === false
