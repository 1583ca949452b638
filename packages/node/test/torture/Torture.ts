/**
 * Runs a cloud of real processes, injects faults, and checks the clients' histories.
 *
 * Every connection goes through a relay of this process (`harness/relay`). Seed and options decide
 * which faults are drawn, not what comes of them: real time is not repeatable.
 */
import { Client } from "@distri/core/Client"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import * as fs from "node:fs"
import * as os from "node:os"
import * as path from "node:path"
import { Random } from "../../../simulation/src/random/Random.ts"
import * as DistriNode from "../../src/DistriNode.ts"
import * as Cloud from "./Cloud.ts"
import { choose } from "./faults/all.ts"
import * as Tormentor from "./faults/Tormentor.ts"
import { Findings } from "./Findings.ts"
import * as Healing from "./Healing.ts"
import * as Judge from "./judge/Judge.ts"
import * as LossyFailover from "./LossyFailover.ts"
import * as Machines from "./Machines.ts"
import type { Standby } from "./PostgresServers.ts"
import * as Network from "../../../harness/relay/Network.ts"
import type { Report } from "./Report.ts"
import { Vitals } from "./Vitals.ts"
import * as Auditor from "./workload/Auditor.ts"
import { Tally } from "./workload/Tally.ts"
import * as Workload from "./workload/Workload.ts"

export interface Options {
  readonly minutes: number
  readonly seed: number
  readonly nodes: number
  readonly storage: Machines.Storage
  /** Of PostgreSQL. */
  readonly standby: Standby
  readonly clients: number
  /** Kinds of faults. None: all. */
  readonly only: ReadonlyArray<string> | undefined
  readonly keeps: boolean
  readonly say: (line: string) => void
}

/** Between two operations of a client. */
const thinkMs = 60
const progressEvery = "5 seconds"
const lookEvery = "2 seconds"
/** For a node that ended by itself. */
const restartAfter = "2 seconds"

/** A folder for the run, which is removed unless it is wanted. */
const folderOf = (keeps: () => boolean) =>
  Effect.acquireRelease(
    Effect.sync(() => fs.mkdtempSync(path.join(os.tmpdir(), "distri-torture-"))),
    (folder) => Effect.sync(() => keeps() || fs.rmSync(folder, { recursive: true, force: true }))
  )

const hasRefusedStandby = (logFile: string) =>
  /cannot be used: it is a standby(?![^]*\n\[\d)/.test(fs.readFileSync(logFile, "utf8"))

export const run = Effect.fnUntraced(
  function* (options: Options) {
    const { clients, minutes, only, say, seed, storage } = options
    const startMs = performance.now()
    const clock = () => `${((performance.now() - startMs) / 1000).toFixed(1).padStart(7)} s  `
    const tell = (line: string) => say(`${clock()}${line}`)
    const findings = new Findings(({ kind, what }) => tell(`BROKEN (${kind}) ${what}`))
    const tally = new Tally()
    const vitals = new Vitals()
    const keeps = () => options.keeps || findings.all.length > 0
    const folder = yield* folderOf(keeps)
    tell(`seed ${seed}, folder ${folder}`)

    const machines = yield* Machines.make({ ...options, folder, count: options.nodes })
    const { faults, skipped } = choose(options, machines.noVolumes, only)
    for (const [kind, reason] of skipped) tell(`skipped: ${kind}, ${reason}`)
    const { members, network, postgres, spare } = machines
    const nodes = members.filter(({ name }) => name !== spare)
    const addresses = nodes.map(({ address }) => address)
    const client = yield* Client
    for (const address of addresses) yield* client.registerNode(address)

    const scope = yield* Effect.scope
    const cloud: Cloud.Cloud = yield* Cloud.make({
      members,
      client,
      onSurprise: ({ name, place }, how) =>
        Effect.suspend(() => {
          if (machines.volumes.get(name)?.isFull() === true)
            tell(`${name} ended on a full disk: ${how}`)
          else if (postgres !== undefined && hasRefusedStandby(place.logFile!))
            tell(`${name} refused to start on the standby, just before its promotion`)
          else findings.add("process", `${name} ended by itself: ${how}`)
          const again = Effect.andThen(Effect.sleep(restartAfter), cloud.start(name))
          return Effect.asVoid(Effect.forkIn(again, scope))
        })
    })
    yield* Effect.forEach(nodes, ({ name }) => cloud.start(name), { discard: true })
    yield* Effect.forEach(nodes, ({ name }) => cloud.ready(name), { concurrency: "unbounded" })
    tell(`${nodes.length} nodes are ready`)

    const auditor = Auditor.make({ client, findings, folder, judge: yield* Judge.make })
    const routes = network.routes(Network.clients)
    const workload = yield* Workload.start({
      client,
      auditor,
      findings,
      tally,
      seed,
      clients,
      thinkMs,
      routes,
      nodes: addresses,
      hasHistory: postgres !== undefined
    })
    const healed = { cloud, nodes, client, findings, tell, clocks: machines.clocks }
    const tormentor = Tormentor.make({
      victim: { ...machines, cloud, hasDisk: storage !== "memory" },
      random: new Random(seed, "faults"),
      faults,
      tally,
      findings,
      say: tell,
      heal: postgres && Healing.heal({ ...healed, clocks: new Map() })
    })

    const look = Effect.sync(() => {
      for (const { name } of cloud.running()) vitals.look(name, cloud.pidOf(name)!)
    })
    yield* Effect.forkScoped(Effect.repeat(look, Schedule.spaced(lookEvery)))
    const progress = Effect.sync(() => {
      const { ok, refused, unknown } = tally.total
      const happened = [...tormentor.counts.values()].reduce((sum, count) => sum + count, 0)
      const stall = (tally.stallingMs / 1000).toFixed(1)
      tell(
        `${ok} ok, ${refused} refused, ${unknown} unknown; ${happened} faults; ` +
          `${workload.judged()} windows judged; last write ${stall} s ago`
      )
    })
    const progressing = yield* Effect.forkScoped(
      Effect.repeat(progress, Schedule.spaced(progressEvery))
    )

    const torment = faults.length > 0 ? tormentor.run : Effect.never
    yield* Effect.raceFirst(torment, Effect.sleep(minutes * 60_000))
    tell("all faults are over")
    const healedMs = yield* Healing.heal(healed)
    const { watched, windows } = yield* workload.finish
    yield* Fiber.interrupt(progressing)
    yield* Healing.agree({ ...healed, auditor, windows })
    const ranMs = performance.now() - startMs
    for (const problem of vitals.problems(ranMs)) findings.add("bounds", problem)
    const endsWithLoss = postgres !== undefined && findings.all.length === 0
    if (endsWithLoss) {
      yield* LossyFailover.run(healed, postgres)
      yield* Healing.agree({ ...healed, auditor, windows })
    }

    const report: Report = {
      seed,
      minutes,
      nodes: nodes.length,
      storage,
      passed: findings.all.length === 0,
      operations: Object.fromEntries(tally.byKind),
      total: tally.total,
      windows: workload.judged(),
      watched,
      faults: {
        ...Object.fromEntries(tormentor.counts),
        ...(endsWithLoss && { "postgres: failover with a loss": 1 })
      },
      skipped: Object.fromEntries(skipped),
      stallMs: Object.fromEntries(Array.from(tally.stalls, ([kind, ms]) => [kind, Math.round(ms)])),
      healMs: Object.fromEntries(tormentor.healMs),
      healedMs: Math.round(healedMs),
      vitals: vitals.grown,
      findings: findings.all,
      ...(keeps() && { folder })
    }
    return report
  },
  Effect.scoped,
  Effect.provide(Client.layer({ seeds: [] }).pipe(Layer.provide(DistriNode.layer)))
)
