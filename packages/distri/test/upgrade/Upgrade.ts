/**
 * Upgrades a cloud from the previous release to this checkout, node by node, and back again, while clients of
 * both releases call it.
 *
 * These guarantees are checked for both releases: a graceful stop fails no call (CL17), an acknowledged write
 * is not lost (RL2), a command takes effect once (ST7), a watch has no gap (ST16), and all nodes have the
 * same state (RA5).
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as fs from "node:fs"
import * as os from "node:os"
import * as path from "node:path"
import * as FreePorts from "../../../harness/FreePorts.ts"
import * as Clients from "./Clients.ts"
import * as Nodes from "../../../harness/upgrade/Nodes.ts"
import type * as Release from "../../../harness/upgrade/Release.ts"
import * as Report from "../../../harness/upgrade/Report.ts"
import { Tally } from "../../../harness/upgrade/Tally.ts"

export interface Options {
  readonly earlier: Release.Release
  readonly later: Release.Release
  readonly nodes: number
  /** How often all of it is done. */
  readonly rounds: number
  /** How long the load goes on before the first replacement, and after each. */
  readonly seconds: number
  /** The timeout of a call, in seconds. */
  readonly timeout: number
  /** Nodes keep their data on disk. */
  readonly hasData: boolean
  /** The URL of a server that keeps the documents instead. */
  readonly postgres?: string | undefined
  /** Goes on after a failure. */
  readonly goesOn: boolean
  /** Keeps the folder with the logs and the data of the nodes. */
  readonly keeps: boolean
  readonly say: (line: string) => void
}

/** The programs that both releases run. */
export const programs = path.join(import.meta.dirname, "program")

/** To see what else fails. */
const afterFailure = "3 seconds"

const since = (ms: number) => `${((performance.now() - ms) / 1000).toFixed(1)} s`

export const run = Effect.fnUntraced(function* (options: Options) {
  const { earlier, goesOn, keeps, later } = options
  const startMs = performance.now()
  const say = (line: string) => options.say(`${since(startMs).padStart(8)}  ${line}`)

  const folder = yield* Effect.acquireRelease(
    Effect.sync(() => fs.mkdtempSync(path.join(os.tmpdir(), "distri-upgrade-"))),
    (made) => Effect.sync(() => keeps || fs.rmSync(made, { recursive: true, force: true }))
  )
  say(`old: ${earlier.version}; new: this checkout, ${later.version}`)

  const hasFailed = yield* Deferred.make<void>()
  const tally = new Tally((failure) => {
    say(`FAILED: ${Report.describe(failure)}`)
    Deferred.doneUnsafe(hasFailed, Effect.void)
  })
  const isOver = yield* upgrade({ ...options, say, folder, tally }).pipe(
    Effect.as(true),
    Effect.catchTag("NotWhole", () => Effect.succeed(false)),
    // Later failures are caused by stopping the processes.
    Effect.ensuring(Effect.sync(() => tally.close())),
    Effect.scoped,
    Effect.raceFirst(
      goesOn
        ? Effect.never
        : Effect.as(Effect.andThen(Deferred.await(hasFailed), Effect.sleep(afterFailure)), false)
    )
  )
  const report: Report.Report = {
    rows: tally.rows,
    failures: tally.failures,
    ...(!isOver && { endedIn: tally.step }),
    ...(keeps && { folder })
  }
  return report
}, Effect.scoped)

interface Stage extends Options {
  readonly folder: string
  readonly tally: Tally
}

const upgrade = Effect.fnUntraced(function* (stage: Stage) {
  const { earlier, later, rounds, say, seconds, tally } = stage
  const addresses = yield* FreePorts.find(stage.nodes)
  const nodes = yield* Nodes.make({ ...stage, addresses })

  /** Prints the step, and the clients' results during it. */
  const done = (what: string, before: Tally["total"]) => {
    const { calls, failed } = tally.total
    const results = `${calls - before.calls} calls, ${failed - before.failed} failed`
    say(`${tally.step}: ${what}; language ${nodes.language()}; ${results}`)
  }
  const begin = (step: string) => {
    tally.step = step
    return { before: tally.total, beganMs: performance.now() }
  }

  const { before, beganMs } = begin(`start ${stage.nodes} old nodes`)
  yield* Effect.forEach(nodes.names, (name) => nodes.start(name, earlier))
  yield* nodes.whole
  done(`the cloud is whole after ${since(beganMs)}`, before)

  const calling = begin("call them")
  const clients = yield* Clients.make({
    ...stage,
    addresses,
    releases: [earlier, later]
  })
  const load = Effect.sleep(seconds * 1000)
  yield* load
  done(`for ${seconds} s`, calling.before)

  const replace = Effect.fnUntraced(function* (name: string, release: Release.Release) {
    const { before, beganMs } = begin(`${name} becomes ${release.side}`)
    yield* nodes.stop(name)
    const stopped = since(beganMs)
    yield* nodes.start(name, release)
    yield* nodes.whole
    const whole = since(beganMs)
    yield* load
    done(`it stopped after ${stopped}, the cloud is whole after ${whole}`, before)
  })
  const check = Effect.fnUntraced(function* ({ side }: Release.Release) {
    const { before } = begin(`check the ${side} nodes`)
    yield* clients.order("Pause")
    yield* nodes.same
    yield* clients.order("Check")
    yield* clients.order("Resume")
    done(`what is stored was compared with what was acknowledged`, before)
  })

  for (let round = 0; round < rounds; round += 1) {
    for (const release of [later, earlier]) {
      for (const name of nodes.names) yield* replace(name, release)
      yield* check(release)
    }
  }
})
