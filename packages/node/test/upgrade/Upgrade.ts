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
import * as Nodes from "./Nodes.ts"
import * as Release from "./Release.ts"
import * as Report from "./Report.ts"
import { Tally } from "./Tally.ts"

export interface Options {
  /** The tarball of the earlier release, or the folder with its packages. Undefined: there is none. */
  readonly packages: string | undefined
  readonly nodes: number
  /** How often all of it is done. */
  readonly rounds: number
  /** How long the load goes on before the first replacement, and after each. */
  readonly seconds: number
  /** The timeout of a call, in seconds. */
  readonly timeout: number
  /** Nodes keep their data on disk. */
  readonly hasData: boolean
  /** Ends once all nodes run this checkout. */
  readonly onlyUp: boolean
  /** The new client also tries writes of this language, which the earlier release lacks. Needs `onlyUp`. */
  readonly tries?: 2 | 3 | undefined
  /** The new nodes have the option `language: 2`. */
  readonly isPinned: boolean
  /** Fails unless there is an earlier release, and its version differs from that of this checkout. */
  readonly needsDistinctVersions: boolean
  /** Goes on after a failure. */
  readonly goesOn: boolean
  /** Keeps the folder with the logs and the data of the nodes. */
  readonly keeps: boolean
  readonly say: (line: string) => void
}

/** To see what else fails. */
const afterFailure = "3 seconds"

const since = (ms: number) => `${((performance.now() - ms) / 1000).toFixed(1)} s`

const describe = ({ effectVersion, version }: Release.Release) =>
  `${version} with Effect ${effectVersion}`

export const run = Effect.fnUntraced(function* (options: Options) {
  const { goesOn, keeps } = options
  const startMs = performance.now()
  const say = (line: string) => options.say(`${since(startMs).padStart(8)}  ${line}`)

  const packages = options.packages === undefined ? [] : yield* Release.packagesIn(options.packages)
  const folder = yield* Effect.acquireRelease(
    Effect.sync(() => fs.mkdtempSync(path.join(os.tmpdir(), "distri-upgrade-"))),
    (made) => Effect.sync(() => keeps || fs.rmSync(made, { recursive: true, force: true }))
  )
  const later = Release.checkout
  let earlier: Release.Release | undefined
  if (packages.length > 0) {
    say(`install ${options.packages}`)
    earlier = yield* Release.install(packages, path.join(folder, "old"))
    say(`old: ${describe(earlier)}; new: this checkout, ${describe(later)}`)
  }
  if (options.needsDistinctVersions && (earlier ?? later).version === later.version) {
    const problem = `all nodes would report ${later.version}, so nothing shows that old ones run beside new ones`
    return yield* new Release.NoRelease({ problem })
  }

  const hasFailed = yield* Deferred.make<void>()
  const tally = new Tally((failure) => {
    say(`FAILED: ${Report.describe(failure)}`)
    Deferred.doneUnsafe(hasFailed, Effect.void)
  })
  const isOver = yield* upgrade({ ...options, say, folder, earlier, later, tally }).pipe(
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
  readonly earlier: Release.Release | undefined
  readonly later: Release.Release
  readonly tally: Tally
}

const upgrade = Effect.fnUntraced(function* (stage: Stage) {
  const { earlier, later, onlyUp, rounds, say, seconds, tally } = stage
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
  yield* load
  yield* tryNewWrites(0)
  done(`for ${seconds} s`, calling.before)

  // Only new nodes serve mutations, and every node must have language 2 for them. Once all nodes are new, a
  // mutation enables language 3, unless they are pinned.
  let callsFunctions = false
  const callFunctions = (calls: boolean) =>
    Effect.suspend(() => {
      if (calls === callsFunctions) return Effect.void
      callsFunctions = calls
      return clients.order(calls ? "StartFunctions" : "StopFunctions")
    })
  const mayCallFunctions = (newNodes: number) =>
    earlier?.hasLanguage2 === true && newNodes > 0 && (newNodes < stage.nodes || stage.isPinned)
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
    const language = side === "new" ? `; the cloud has language ${nodes.language()}` : ""
    done(`what is stored was compared with what was acknowledged${language}`, before)
  })

  const releases = earlier === undefined || onlyUp ? [later] : [later, earlier]
  for (let round = 0; round < rounds; round += 1) {
    for (const release of releases) {
      for (const name of nodes.names) yield* replace(name, release)
      yield* check(release)
    }
  }
})
