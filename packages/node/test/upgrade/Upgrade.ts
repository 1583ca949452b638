/**
 * Upgrades a cloud from an earlier release to this checkout, node by node, and back again, while clients of
 * both releases call it. Without an earlier release the nodes are restarted.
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
import * as Release from "../../../harness/upgrade/Release.ts"
import * as Report from "../../../harness/upgrade/Report.ts"
import { Tally } from "../../../harness/upgrade/Tally.ts"

export interface Options {
  /** Undefined: there is none. */
  readonly earlier: Release.Release | undefined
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
  /** Ends once all nodes run this checkout. */
  readonly onlyUp: boolean
  /** The new client also tries writes of this language, which the earlier release lacks. Needs `onlyUp`. */
  readonly tries?: 2 | 3 | undefined
  /** The new nodes have the option `language`, with that of the earlier release. */
  readonly isPinned: boolean
  /** Fails unless there is an earlier release, and its version differs from that of this checkout. */
  readonly needsDistinctVersions: boolean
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

const describe = ({ effectVersion, version }: Release.Release) =>
  `${version} with Effect ${effectVersion}`

export const run = Effect.fnUntraced(function* (options: Options) {
  const { earlier, goesOn, keeps, later, tries } = options
  const startMs = performance.now()
  const say = (line: string) => options.say(`${since(startMs).padStart(8)}  ${line}`)

  const folder = yield* Effect.acquireRelease(
    Effect.sync(() => fs.mkdtempSync(path.join(os.tmpdir(), "distri-upgrade-"))),
    (made) => Effect.sync(() => keeps || fs.rmSync(made, { recursive: true, force: true }))
  )
  if (earlier !== undefined)
    say(`old: ${describe(earlier)}; new: this checkout, ${describe(later)}`)
  // A restart makes the calls of language 2.
  const language = earlier?.language ?? 2
  if (tries !== undefined && (earlier?.language ?? 0) >= tries)
    return yield* new Release.NoRelease({ problem: `the earlier release has language ${tries}` })
  if (options.needsDistinctVersions && (earlier ?? later).version === later.version) {
    const problem = `all nodes would report ${later.version}, so nothing shows that old ones run beside new ones`
    return yield* new Release.NoRelease({ problem })
  }

  const hasFailed = yield* Deferred.make<void>()
  const tally = new Tally((failure) => {
    say(`FAILED: ${Report.describe(failure)}`)
    Deferred.doneUnsafe(hasFailed, Effect.void)
  })
  const isOver = yield* upgrade({ ...options, say, folder, language, tally }).pipe(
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
  /** The highest language that all releases have. */
  readonly language: number
  readonly tally: Tally
}

const upgrade = Effect.fnUntraced(function* (stage: Stage) {
  const { earlier, language, later, onlyUp, rounds, say, seconds, tally } = stage
  const first = earlier ?? later
  const addresses = yield* FreePorts.find(stage.nodes)
  const nodes = yield* Nodes.make({ ...stage, addresses })

  /** Prints the step, and the clients' results during it. */
  const done = (what: string, before: Tally["total"]) => {
    const { calls, failed } = tally.total
    say(`${tally.step}: ${what}; ${calls - before.calls} calls, ${failed - before.failed} failed`)
  }
  const begin = (step: string) => {
    tally.step = step
    return { before: tally.total, beganMs: performance.now() }
  }

  const { before, beganMs } = begin(`start ${stage.nodes} ${first.side} nodes`)
  yield* Effect.forEach(nodes.names, (name) => nodes.start(name, first))
  yield* nodes.whole
  done(`the cloud is whole after ${since(beganMs)}`, before)

  const calling = begin("call them")
  const clients = yield* Clients.make({
    ...stage,
    addresses,
    releases: earlier === undefined ? [later] : [earlier, later]
  })
  const load = Effect.sleep(seconds * 1000)
  const tryNewWrites = (upgraded: number) =>
    clients.order({ older: earlier === undefined ? [] : addresses.slice(upgraded) })
  let callsFunctions = false
  const callFunctions = (calls: boolean) =>
    Effect.suspend(() => {
      if (calls === callsFunctions) return Effect.void
      callsFunctions = calls
      return clients.order(calls ? "StartFunctions" : "StopFunctions")
    })
  // If the old nodes have language 2, only new nodes serve mutations. Once all nodes are new, a mutation
  // enables language 3, unless they are pinned.
  const mayCallFunctions = (newNodes: number) =>
    language >= 3 ||
    (earlier?.language === 2 && newNodes > 0 && (newNodes < stage.nodes || stage.isPinned))
  if (language >= 3) yield* nodes.reach(language, callFunctions(true))
  yield* load
  yield* tryNewWrites(0)
  done(`for ${seconds} s`, calling.before)

  const replace = Effect.fnUntraced(function* (name: string, release: Release.Release) {
    const { before, beganMs } = begin(
      earlier === undefined ? `restart ${name}` : `${name} becomes ${release.side}`
    )
    const replaced = nodes.names.indexOf(name) + 1
    const newNodes = release === later ? replaced : stage.nodes - replaced
    if (!mayCallFunctions(newNodes)) yield* callFunctions(false)
    yield* nodes.stop(name)
    const stopped = since(beganMs)
    yield* nodes.start(name, release)
    yield* nodes.whole
    const whole = since(beganMs)
    yield* callFunctions(mayCallFunctions(newNodes))
    yield* load
    if (stage.tries === 3 && replaced === stage.nodes) {
      say(
        `all nodes are new, and have language ${nodes.language()}; the next mutation must enable 3`
      )
      yield* Effect.andThen(nodes.reach(3, callFunctions(true)), load)
    }
    yield* tryNewWrites(replaced)
    done(
      `it stopped after ${stopped}, the cloud is whole after ${whole}, the nodes run ${nodes.versions()}`,
      before
    )
  })
  const check = Effect.fnUntraced(function* ({ side }: Release.Release) {
    const { before } = begin(`check the ${side} nodes`)
    yield* clients.order("Pause")
    yield* nodes.same
    yield* clients.order("Check")
    yield* clients.order("Resume")
    const enabled = nodes.language() > 0 ? `; the cloud has language ${nodes.language()}` : ""
    done(`what is stored was compared with what was acknowledged${enabled}`, before)
  })

  const releases = earlier === undefined || onlyUp ? [later] : [later, earlier]
  for (let round = 0; round < rounds; round += 1) {
    for (const release of releases) {
      for (const name of nodes.names) yield* replace(name, release)
      yield* check(release)
    }
  }
})
