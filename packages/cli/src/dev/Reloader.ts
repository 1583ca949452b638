/** Keeps the nodes of `distri dev` on the newest program that compiles (DA7). */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { relative } from "node:path"
import type { LocalCloud, LocalNode } from "./LocalCloud.ts"
import { ProgramProcess } from "./ProgramProcess.ts"
import { nextRestarts } from "./restartPolicy.ts"

/** Whether the node has never started, or has loaded a file that has changed since. */
const isOutdated = ({ process }: LocalNode) =>
  process === undefined || process.changedFile() !== undefined

/** `main` is the path of the program's entry file. */
export const makeReloader = (main: string, cloud: LocalCloud, log: (text: string) => void) => {
  /** The process that last checked that the program compiles. It knows which files have changed since. */
  let lastCompile: ProgramProcess | undefined
  let compileError: string | undefined
  /** True from the first restart of a node until all nodes run again. */
  let isRestarting = false

  const compile = Effect.gen(function* () {
    lastCompile = yield* Effect.acquireRelease(
      Effect.sync(() => ProgramProcess.compile(main)),
      (process) => process.stop(0)
    )
    compileError =
      (yield* lastCompile.exited) === 0
        ? undefined
        : `The program does not compile. No node restarts until it does.\n\n${lastCompile.output}`
    if (compileError !== undefined) log(compileError)
  }).pipe(Effect.scoped)

  const step = Effect.gen(function* () {
    const changedFile = lastCompile?.changedFile()
    if (changedFile !== undefined) log(`${relative(".", changedFile)} changed`)
    if (changedFile !== undefined || lastCompile === undefined) return yield* compile
    if (compileError !== undefined) return
    const toRestart = nextRestarts(cloud.nodes, isOutdated)
    // `isOutdated` reads the disk again, and may have seen a newer change. The next step compiles that first.
    if (toRestart.length > 0 && lastCompile.changedFile() !== undefined) return
    isRestarting ||= toRestart.length > 0
    yield* Effect.forEach(toRestart, (node) => cloud.restart(node), { concurrency: "unbounded" })
    if (isRestarting && cloud.nodes.every(({ state }) => state === "running")) {
      isRestarting = false
      log(`all nodes run the current ${relative(".", main)}`)
    }
  })

  return {
    // Polls, because file events are unreliable in containers, and with editors that replace files.
    run: Effect.repeat(step, Schedule.spaced("200 millis")),
    compileError: () => compileError
  }
}
