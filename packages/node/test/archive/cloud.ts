/** The processes of the archive check: nodes that share a storage folder, their load, and `distri restore`. */
import { Client, type Stats } from "@distri/core"
import { Effect, Schedule } from "effect"
import assert from "node:assert"
import { randomUUID } from "node:crypto"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import * as FreePorts from "../../../harness/FreePorts.ts"
import { newFolder } from "../../../harness/newFolder.ts"
import * as ProgramProcess from "../../../harness/ProgramProcess.ts"
import type { Release } from "../../../harness/upgrade/Release.ts"
import { Order } from "./program/app.ts"

/** Only the first backup is taken, so every later version needs the archive. */
const schedule = { cron: "0 3 29 2 *", zone: "UTC" }
const cli = join(import.meta.dirname, "../../../cli/src/bin.ts")

export const makeCloud = Effect.fnUntraced(function* (size: number) {
  const [folder, addresses] = [yield* newFolder, yield* FreePorts.find(size)]
  const [storage, logFile] = [join(folder, "storage"), join(folder, "nodes.log")]
  const dataOf = (at: number) => join(folder, `data-${at}`)
  const processes = new Map<number, ProgramProcess.ProgramProcess>()
  const stats = new Map<number, Stats.Stats>()
  const log = () => readFileSync(logFile, "utf8")

  const until = <E, R>(wanted: string, holds: Effect.Effect<boolean, E, R>) =>
    Effect.repeat(holds, { until: (is) => is, schedule: Schedule.spaced(100) }).pipe(
      Effect.timeoutOrElse({
        duration: "3 minutes",
        orElse: () => Effect.die(`timed out waiting until ${wanted}:\n${log().slice(-3000)}`)
      })
    )

  const start = Effect.fnUntraced(function* (at: number, { environment, programs, side }: Release) {
    const backup = { ...schedule, ...(side === "new" && { continuous: true }) }
    const seeds = addresses.toSpliced(at, 1)
    const args = [
      JSON.stringify({ listen: addresses[at], seeds, data: dataOf(at), storage, backup })
    ]
    const onMessage = (message: unknown) => void stats.set(at, message as Stats.Stats)
    const file = join(programs, "node.ts")
    processes.set(at, yield* ProgramProcess.start({ file, args, logFile, environment, onMessage }))
  })

  const stop = Effect.fnUntraced(function* (at: number, signal: NodeJS.Signals) {
    yield* processes.get(at)!.signal(signal)
    yield* processes.get(at)!.ended
    stats.delete(at)
  })

  const restore = Effect.fnUntraced(function* (...flags: ReadonlyArray<string>) {
    const { status, stderr } = yield* ProgramProcess.runScript(cli, "restore", storage, ...flags)
    assert.equal(status, 0, `distri restore ${flags.join(" ")}: ${stderr}`)
  })

  const leader = () => [...stats.values()].find(({ role }) => role === "leader")
  const isWhole = () => stats.size === size && leader()?.survives === (size - 1) / 2
  const whole = until("all nodes vote", Effect.sync(isWhole))
  return { addresses, dataOf, leader, log, restore, start, stop, until, whole }
})

/** Writes until it is interrupted. `acknowledged` gets the `performance.now()` of each order, by its id. */
export const load = (acknowledged: Map<string, number>) =>
  Effect.gen(function* () {
    const id = randomUUID()
    yield* (yield* Client).call(Order, { id })
    acknowledged.set(id, performance.now())
  }).pipe(
    Effect.ignore,
    Effect.delay("40 millis"),
    Effect.forever,
    Effect.replicateEffect(4, { concurrency: "unbounded" })
  )
