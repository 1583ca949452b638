/** The nodes of the cloud that is upgraded, each of the one release or the other. */
import type { Stats } from "@distri/features/monitoring/Stats"
import { defaultLimits, voterCountFor } from "@distri/log/pure/VoterPolicy"
import type { Address } from "@distri/rpc/transport/Address"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as fs from "node:fs"
import * as path from "node:path"
import * as ProgramProcess from "../ProgramProcess.ts"
import type * as Release from "./Release.ts"
import type { Tally } from "./Tally.ts"

export interface Options {
  readonly addresses: ReadonlyArray<Address>
  /** For logs, and for the data of the nodes if `hasData`. */
  readonly folder: string
  readonly hasData: boolean
  /** The URL of a server for the option `engine`. */
  readonly postgres?: string | undefined
  readonly tally: Tally
  readonly say: (line: string) => void
}

interface Life {
  readonly release: Release.Release
  readonly process: ProgramProcess.ProgramProcess
  readonly scope: Scope.Closeable
  isEnding: boolean
  /** The node's latest Stats. */
  stats: Stats | undefined
  /** The language that the cloud has enabled. */
  language?: number | undefined
}

type Message =
  | { readonly _tag: "Stats"; readonly stats: Stats; readonly language?: number }
  | { readonly _tag: "Booked"; readonly ticket: string }

/** The cloud cannot go on with the upgrade. */
export class NotWhole extends Schema.TaggedError<NotWhole>()("NotWhole", {}) {}

/** Longer than draining may take. */
const endMax = "40 seconds"
/** A node that gets no vote serves after a minute, and logs a warning. */
const wholeMax = "2 minutes"
/** Twice the interval at which a node sends its Stats. */
const statsEvery = "400 millis"
/** After this long, the awaited condition is printed periodically. */
const patience = "15 seconds"

export const make = Effect.fnUntraced(function* (options: Options) {
  const { addresses, folder, hasData, postgres, say, tally } = options
  const whole = yield* Effect.scope
  const lives = new Map<string, Life>()
  const names = addresses.map((_, at) => `n${at + 1}`)
  const logOf = (name: string) => path.join(folder, `${name}.log`)
  const booked = new Set<string>()
  /** The state of the database at each version that a node reported. */
  const digests = new Map<number, { readonly digest: string; readonly reporter: string }>()

  const compare = (reporter: string, { digest, version }: Stats) => {
    const other = digests.get(version)
    if (other === undefined) digests.set(version, { digest, reporter })
    else if (other.digest !== digest) {
      tally.failed(
        reporter,
        "database",
        `has another state than ${other.reporter} at version ${version}`
      )
    }
  }

  const hear = (reporter: string, life: () => Life | undefined) => (message: unknown) => {
    const heard = message as Message
    if (heard._tag === "Booked") {
      if (booked.has(heard.ticket)) {
        tally.failed(reporter, "call that runs once", `${heard.ticket} ran twice`)
      }
      booked.add(heard.ticket)
      return
    }
    if (heard._tag !== "Stats") return
    const to = life()
    if (to !== undefined) {
      to.stats = heard.stats
      to.language = heard.language
      if (heard.stats.release !== to.release.version)
        tally.failed(
          reporter,
          "release",
          `reports ${heard.stats.release}, not ${to.release.version}`
        )
    }
    compare(reporter, heard.stats)
  }

  /** Starts the node, which is not running. Does not wait until it is ready. */
  const start = Effect.fnUntraced(function* (name: string, release: Release.Release) {
    const address = addresses[names.indexOf(name)]!
    const reporter = `${release.side} node ${name}`
    const scope = yield* Scope.fork(whole)
    let life: Life | undefined
    const process = yield* Scope.provide(
      ProgramProcess.start({
        file: path.join(release.programs, "node.ts"),
        args: [
          "--listen",
          address,
          ...addresses.flatMap((seed) => (seed === address ? [] : ["--seed", seed])),
          ...(hasData ? ["--data", path.join(folder, name)] : []),
          ...(postgres === undefined ? [] : ["--postgres", postgres])
        ],
        logFile: logOf(name),
        environment: release.environment,
        onMessage: hear(reporter, () => life)
      }),
      scope
    )
    life = { release, process, scope, isEnding: false, stats: undefined }
    lives.set(name, life)
    const surprise = Effect.map(process.ended, (how) => {
      if (life.isEnding) return
      tally.failed(reporter, "process", `ended by itself (${how}): ${logTail(logOf(name), 3)}`)
    })
    yield* Effect.forkIn(surprise, scope)
  })

  /** Stops the node gracefully. */
  const stop = Effect.fnUntraced(function* (name: string) {
    const life = lives.get(name)!
    const reporter = `${life.release.side} node ${name}`
    life.isEnding = true
    yield* life.process.signal("SIGTERM")
    const how = yield* Effect.timeoutOption(life.process.ended, endMax)
    if (how._tag === "None")
      tally.failed(reporter, "process", `did not end within ${endMax} of SIGTERM`)
    else if (how.value !== "status 0") tally.failed(reporter, "process", `ended with ${how.value}`)
    lives.delete(name)
    yield* Scope.close(life.scope, Exit.void)
  })

  const described = () =>
    names
      .map((name) => {
        const life = lives.get(name)
        const { leader, role, state, voters = [] } = life?.stats ?? {}
        const at = `${name} (${life?.release.side ?? "away"})`
        if (life === undefined || life.process.hasEnded()) return `${at} does not run`
        return state === undefined
          ? `${at} is not ready; end of its log: ${logTail(logOf(name), 1)}`
          : `${at} is ${state}, ${role}, led by ${leader ?? "no node"}, with ${voters.length} voters`
      })
      .join("; ")

  const wanted = voterCountFor(names.length, defaultLimits.votersMax)
  /** All nodes are ready, as many vote as should, and the next one may stop. */
  const isWhole = () => {
    const all = names.flatMap((name) => lives.get(name)?.stats ?? [])
    const leaders = all.filter(({ role }) => role === "leader")
    const [leader] = leaders.toSorted((left, right) => right.term - left.term)
    return (
      leader !== undefined &&
      all.length === names.length &&
      all.every((one) => one.state === "ready" && one.leader === leader.leader) &&
      (postgres !== undefined ||
        (leader.voters.length === wanted && leader.survives === (wanted - 1) / 2))
    )
  }

  const isLost = () => [...lives.values()].some(({ process }) => process.hasEnded())
  /** Waits, but not for a node that has ended by itself. `wanted`: what is waited for. */
  const until = (wanted: string, holds: () => boolean) =>
    Effect.gen(function* () {
      const waiting = Effect.repeat(Effect.sleep("20 millis"), {
        while: () => !holds() && !isLost()
      })
      const telling = Effect.sync(() => say(`waiting until ${wanted}: ${described()}`)).pipe(
        Effect.delay(patience),
        Effect.forever
      )
      yield* Effect.timeoutOption(Effect.raceFirst(waiting, telling), wholeMax)
      if (holds()) return
      tally.failed("cloud", "state", `it never came that ${wanted}: ${described()}`)
      return yield* new NotWhole()
    })

  return {
    names,
    start,
    stop,
    /** The highest language that a node reports as enabled. */
    language: () => Math.max(...names.map((name) => lives.get(name)?.language ?? 0)),
    whole: until("all nodes are ready, and as many vote as should", isWhole),
    /** Waits until all nodes have the same documents. Writes must be paused. */
    same: Effect.delay(
      until(
        "all nodes have the same version",
        () => new Set(names.map((name) => lives.get(name)?.stats?.version)).size === 1
      ),
      // Earlier Stats may be stale.
      statsEvery
    )
  }
})

/** The end of what a process printed. */
const logTail = (logFile: string, lines: number) =>
  fs.readFileSync(logFile, "utf8").trim().split("\n").slice(-lines).join(" | ").slice(-600) ||
  "nothing"
