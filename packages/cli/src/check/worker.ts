/** The entry point of a thread of `distri check`: loads the user's program, and simulates it on request. */
import { checkSeed, explain, isRehearsal, type SeedResult } from "@distri/simulation/app/check"
import { OnAdvance, OnChecked, OnNativeWait } from "@distri/simulation/kernel/OnAdvance"
import * as Effect from "effect/Effect"
import { enableCompileCache } from "node:module"
import { parentPort, workerData } from "node:worker_threads"
import { lendPackagesOf, load, type Project, requireOwnCopy } from "./project.ts"
import { RunProgress } from "./RunProgress.ts"

export interface Subject {
  readonly path: string
  readonly from: string | undefined
  readonly previous: string | undefined
}

export type Finding = NonNullable<SeedResult["finding"]>
export type Requests = typeof requests

/** Any number of `runs`, and then a `result` or an `issue`. `exit` is the stack of a call of `process.exit`. */
export type Reply = { runs: number } | { result: unknown } | { issue: string } | { exit: string }

const reply = (message: Reply) => parentPort!.postMessage(message, [])

const progress = new RunProgress(workerData)

let isExiting = false

const onNativeWait = (names: string) => {
  progress.setAwaitedServices(names)
  if (isExiting && names === "") process.exit()
}

const simulate = <A, E>(runs: Effect.Effect<A, E>) =>
  runs.pipe(
    Effect.provideService(OnAdvance, progress.update),
    Effect.provideService(OnChecked, progress.countChecked),
    Effect.provideService(OnNativeWait, onNativeWait),
    Effect.runPromise
  )

let project: Project

const requests = {
  load: async ({ from, path, previous }: Subject) => {
    const { app, files, options } = await load(path)
    requireOwnCopy(files.at(-1)!)
    if (previous !== undefined) lendPackagesOf(files.at(-1)!)
    const old = previous === undefined ? undefined : await load(previous)
    const deploy = { ...(from !== undefined && { from }), ...(old && { previous: old.app }) }
    project = { app, files, options: { ...options, ...deploy } }
    const coverageMin =
      isRehearsal(project.options) || options.replay ? undefined : options.coverageMin
    return { files, seeds: options.seeds, coverageMin }
  },
  /** Exits as soon as no native work is running. */
  exit: async () => {
    isExiting = true
    if (progress.awaitedServices === "") process.exit()
  },
  check: (seed: number) => {
    progress.reset()
    return simulate(checkSeed(project.app, project.options, seed))
  },
  explain: (finding: Finding) =>
    simulate(explain(project.app, project.options, finding, (runs) => reply({ runs })))
}

enableCompileCache()
process.on("exit", () => reply({ exit: new Error().stack! }))
parentPort!.on("message", ([name, input]: [keyof Requests, never]) =>
  requests[name](input).then(
    (result) => reply({ result }),
    (error) => reply({ issue: error instanceof Error ? error.message : String(error) })
  )
)
