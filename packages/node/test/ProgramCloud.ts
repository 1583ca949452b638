/** A cloud of three processes of one program, with a key and data folders, and a client of it. */
import * as Console from "effect/Console"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import * as Scope from "effect/Scope"
import * as crypto from "node:crypto"
import * as fs from "node:fs"
import * as path from "node:path"
import { Client } from "@distri/core/Client"
import { StatsService } from "@distri/features/monitoring/StatsService"
import { leaderOf, type Stats } from "@distri/features/monitoring/Stats"
import { Address } from "@distri/rpc/transport/Address"
import { newFolder } from "../../harness/newFolder.ts"
import * as DistriNode from "../src/DistriNode.ts"
import * as ProgramProcess from "../../harness/ProgramProcess.ts"
import * as FreePorts from "../../harness/FreePorts.ts"

export interface ProgramCloud {
  readonly client: Client["Service"]
  readonly nodes: ReadonlyArray<Address>
  /** Waits until there is one. */
  readonly leader: Effect.Effect<Address>
  /** Sends SIGKILL, and waits for the end of the process. */
  readonly kill: (node: Address) => Effect.Effect<void>
  /** Starts a killed node with its data, and waits until it is ready. */
  readonly restart: (node: Address) => Effect.Effect<void>
  /** Waits until all nodes have the same version, and dies unless they have the same digest, too. */
  readonly agree: Effect.Effect<Stats>
}

/**
 * Runs `use` on a new cloud, and dies if a node ends by itself. Prints the nodes' logs after a failure. `file`
 * runs a node with `DistriNode.settings`, and sends a message once it is ready.
 */
export const run = Effect.fnUntraced(function* <A, E, R>(
  file: string,
  use: (cloud: ProgramCloud) => Effect.Effect<A, E, R>
) {
  const { crashed, key, kill, nodes, printLogs, restart } = yield* makeProcesses(file)
  return yield* Effect.gen(function* () {
    yield* Effect.forEach(nodes, restart, { concurrency: "unbounded" })
    const layer = Layer.provide(Client.layer({ seeds: nodes, warm: 3 }), DistriNode.layerKey(key))
    const client = Context.get(yield* Layer.build(layer), Client)
    const statsOf = (node: Address) =>
      Effect.option(client.call(StatsService, undefined, { node, timeout: "1 second" }))
    const statsWhen = (what: string, holds: (all: ReadonlyArray<Stats>) => boolean) =>
      Effect.forEach(nodes, statsOf, { concurrency: "unbounded" }).pipe(
        Effect.map((all) => all.flatMap((stats) => (stats._tag === "Some" ? [stats.value] : []))),
        Effect.repeat({ until: holds, schedule: Schedule.spaced("20 millis") }),
        Effect.timeoutOrElse({
          duration: "2 minutes",
          orElse: () => Effect.die(new Error(`waited 2 minutes for ${what}`))
        })
      )
    const leader = Effect.map(
      statsWhen("a leader", (all) => leaderOf(all) !== undefined),
      (all) => Address.make(leaderOf(all)!.address)
    )
    const agree = Effect.flatMap(
      statsWhen("one version", (all) => all.length === 3 && areEqual(all, "version")),
      (all) =>
        areEqual(all, "digest")
          ? Effect.succeed(all[0]!)
          : Effect.die(new Error(`the digests differ: ${all.map(({ digest }) => digest)}`))
    )
    return yield* use({ client, nodes, leader, kill, restart, agree })
  }).pipe(
    Effect.scoped,
    Effect.raceFirst(crashed),
    Effect.tapCause(() => printLogs)
  )
}, Effect.scoped)

/** The client does not repeat a call that names its node, which a busy node may shed. */
export const untilAdmitted = <A, E extends { readonly _tag: string }, R>(
  call: Effect.Effect<A, E, R>
) =>
  Effect.retry(call, {
    while: ({ _tag }) => _tag === "Overloaded",
    schedule: Schedule.spaced("100 millis"),
    times: 300
  })

const areEqual = (all: ReadonlyArray<Stats>, field: keyof Stats) =>
  new Set(all.map((stats) => stats[field])).size === 1

const makeProcesses = Effect.fnUntraced(function* (file: string) {
  const scope = yield* Effect.scope
  const folder = yield* newFolder
  const key = path.join(folder, "key")
  fs.writeFileSync(key, crypto.randomBytes(32).toString("base64"), { mode: 0o600 })
  const nodes = yield* FreePorts.find(3)
  const processes = new Map<Address, ProgramProcess.ProgramProcess>()
  const crash = yield* Deferred.make<never>()
  const dataOf = (node: Address) => path.join(folder, `${nodes.indexOf(node)}`)
  const logOf = (node: Address) => `${dataOf(node)}.log`
  const printLogs = Effect.forEach(nodes, (node) => {
    const lines = fs.readFileSync(logOf(node), "utf8").split("\n")
    return Console.log([`the log of ${node} ends with:`, ...lines.slice(-15)].join("\n"))
  })

  const restart = Effect.fnUntraced(
    function* (node: Address) {
      const environment = {
        DISTRI_KEY: key,
        DISTRI_NODES: nodes.join(),
        DISTRI_SELF: node,
        DISTRI_DATA: dataOf(node)
      }
      const logFile = logOf(node)
      const started = yield* ProgramProcess.start({ file, args: [], environment, logFile })
      processes.set(node, started)
      const report = Effect.flatMap(started.ended, (how) =>
        processes.get(node) === started
          ? Deferred.die(crash, new Error(`${node} ended with ${how}`))
          : Effect.void
      )
      yield* Effect.forkScoped(report)
      yield* started.ready
    },
    Effect.provideService(Scope.Scope, scope)
  )

  const kill = Effect.fnUntraced(function* (node: Address) {
    const { ended, signal } = processes.get(node)!
    processes.delete(node)
    yield* Effect.andThen(signal("SIGKILL"), ended)
  })
  return { key, nodes, restart, kill, printLogs, crashed: Deferred.await(crash) }
})
