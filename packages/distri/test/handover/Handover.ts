/**
 * Upgrades a cloud of 0.1.0 whose runs are under way, and lets them end.
 *
 * ```
 *   runs wait | n1 stops | n2 is killed | n3 stops | the switch, gate 1, n1 is killed | gate 2 | all end
 * ```
 */
import { Client } from "@distri/core"
import { DistriNode } from "@distri/node"
import { Effect, Fiber, Layer, Logger, Random } from "effect"
import * as FreePorts from "../../../harness/FreePorts.ts"
import * as Postgres from "../../../harness/postgres/Postgres.ts"
import * as Nodes from "../../../harness/upgrade/Nodes.ts"
import type { Release } from "../../../harness/upgrade/Release.ts"
import type { Tally } from "../../../harness/upgrade/Tally.ts"
import { Judge } from "./Judge.ts"
import type { Report } from "./program/services.ts"
import * as Runs from "./Runs.ts"

export interface Options {
  readonly earlier: Release
  readonly later: Release
  readonly runs: number
  /** How long the load goes on after each replacement. */
  readonly seconds: number
  readonly isOnPostgres: boolean
  /** The new nodes have `language: 3`, and the cloud goes back to 0.1.0. */
  readonly goesBack: boolean
  /** For the gates, and the logs and data of the nodes. */
  readonly folder: string
  readonly tally: Tally
  readonly say: (line: string) => void
}

const journalLanguage = 4

export const run = Effect.fnUntraced(function* (options: Options) {
  const { earlier, folder, goesBack, isOnPostgres, later, say, seconds, tally } = options
  const judge = new Judge((what, cause) => tally.failed("cloud", what, cause))
  const postgres = isOnPostgres ? (yield* Postgres.start()).url : undefined
  const addresses = yield* FreePorts.find(3)
  const nodes = yield* Nodes.make({
    ...options,
    addresses,
    postgres,
    hasData: !isOnPostgres,
    language: earlier.language,
    isPinned: goesBack,
    onMessage: (_, report) => judge.hear(report as Report)
  })
  const begin = (step: string) =>
    Effect.sync(() => {
      tally.step = step
      say(step)
    })
  const start = (name: string, release: Release) => {
    const environment = { ...release.environment, GATES: folder }
    return nodes.start(name, { ...release, environment })
  }
  const replace = Effect.fnUntraced(function* (name: string, release: Release, isKilled = false) {
    yield* begin(`${name} is ${isKilled ? "killed" : "stopped"}, and starts as ${release.side}`)
    yield* isKilled ? nodes.kill(name) : nodes.stop(name)
    yield* start(name, release)
  })
  const settle = Effect.andThen(nodes.whole, Effect.sleep(seconds * 1000))

  yield* begin(`start 3 old nodes ${isOnPostgres ? "on PostgreSQL" : "with disks"}`)
  yield* Effect.forEach(nodes.names, (name) => start(name, earlier))
  yield* nodes.whole
  yield* begin(`start ${options.runs} runs`)
  const client = yield* Layer.build(
    Layer.provide(Client.layer({ seeds: addresses }), [DistriNode.layer, Logger.layer([])])
  )
  const runs = yield* Effect.provide(Runs.make({ ...options, judge }), client)

  yield* Effect.andThen(replace("n1", later), settle)
  // That has migrated the tables, on which a cloud of old nodes must still work (PG53).
  if (isOnPostgres)
    for (const release of [earlier, later]) yield* Effect.andThen(replace("n1", release), settle)
  yield* Effect.andThen(replace("n2", later, true), settle)
  if (goesBack) {
    yield* Effect.andThen(replace("n3", later), settle)
    yield* runs.open(1)
    for (const name of nodes.names) yield* Effect.andThen(replace(name, earlier), settle)
  } else {
    yield* nodes.reach(journalLanguage, replace("n3", later))
    yield* begin("the cloud has switched to the journal, and half of the runs go on")
    const opening = yield* Effect.forkChild(runs.open(1))
    // The runs are being moved now.
    yield* Effect.sleep(yield* Random.nextIntBetween(0, 500))
    yield* Effect.andThen(replace("n1", later, true), settle)
    yield* Fiber.join(opening)
  }

  yield* begin("all runs go on")
  yield* Effect.andThen(runs.open(2), runs.end)
  say(`the cloud has language ${nodes.language()}`)
})
