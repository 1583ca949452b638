/** Keeps the nodes and the gateway of `distri dev` on the newest program that compiles (DA7). */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { relative } from "node:path"
import type { LocalCloud, LocalNode } from "./LocalCloud.ts"
import type { LocalGateway } from "./LocalGateway.ts"
import { ProgramProcess } from "./ProgramProcess.ts"
import { isGatewaysTurn, nextRestarts } from "./restartPolicy.ts"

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

/** `main` is the path of the program's entry file. */
export const makeReloader = (
  main: string,
  cloud: LocalCloud,
  log: (text: string) => void,
  { compiled, gateway }: Options = {}
) => {
  /** True from the first restart of a node until all nodes run again. */
  let isRestarting = false

  const logProblem = () => {
    if (compiled?.error !== undefined) log(compiled.error)
    else if (compiled?.process.serves && gateway === undefined)
      log("the program has a gateway now; start distri dev again to run it")
  }

  const step = Effect.gen(function* () {
    const changedFile = compiled?.process.changedFile()
    if (changedFile !== undefined) log(`${relative(".", changedFile)} changed`)
    if (changedFile !== undefined || compiled === undefined) {
      compiled = yield* compile(main)
      return logProblem()
    }
    if (compiled.error !== undefined) return
    const toRestart = nextRestarts(cloud.nodes, isOutdated)
    const restartsGateway = gateway?.isOutdated() && isGatewaysTurn(gateway, cloud.nodes, toRestart)
    // `isOutdated` reads the disk again, and may have seen a newer change. The next step compiles that first.
    if ((toRestart.length > 0 || restartsGateway) && compiled.process.changedFile()) return
    if (restartsGateway) yield* gateway!.restart
    isRestarting ||= toRestart.length > 0
    yield* Effect.forEach(toRestart, (node) => cloud.restart(node), { concurrency: "unbounded" })
    if (isRestarting && cloud.nodes.every(({ state }) => state === "running")) {
      isRestarting = false
      log(`all nodes run the current ${relative(".", main)}`)
    }
  })

  return {
    // Polls, because file events are unreliable in containers, and with editors that replace files.
    run: Effect.andThen(
      Effect.sync(logProblem),
      Effect.repeat(step, Schedule.spaced("200 millis"))
    ),
    compileError: () => compiled?.error
  }
}
