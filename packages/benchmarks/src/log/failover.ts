/**
 * Stops the leader with a signal while a client writes, and measures how long writes are unavailable.
 *
 * A write starts every few milliseconds, without waiting for earlier ones. The outage ends with the first
 * success of a write that started after the signal. The slowest write shows how long a client had to wait.
 * The node is then restarted for the next round.
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { setTimeout as sleep } from "node:timers/promises"
import type { Contender, Run } from "../Benchmark.ts"
import * as Programs from "../programs.ts"
import * as Cloud from "./Cloud.ts"
import { storageOf } from "./storage.ts"
import { makeKeyGenerator, value } from "./writes.ts"

const signal = new URL(import.meta.url).searchParams.get("signal") as NodeJS.Signals
/** The interval between the starts of two writes. */
const writeIntervalMs = 5
/** How long the client writes before the signal, and again after the outage. */
const steadyMs = 500

export const connect: Contender["connect"] = async () => {
  const nodes = [...(await Cloud.start(3, storageOf(import.meta.url)))]
  const client = await Cloud.connect(nodes.map(({ address }) => address))
  const entries = Cloud.entriesOf(client)
  await Effect.runPromise(entries.create)
  const nextKey = makeKeyGenerator()
  let acknowledged = 0
  /** Writes that failed, but may have been applied. */
  let inDoubt = 0

  return async (): Promise<Run> => {
    const leader = await Cloud.leaderOf(client)
    const leaderIndex = nodes.findIndex(({ address }) => address === leader)
    const writing = startWriting(() => entries.add({ _id: nextKey(), value }))
    await sleep(steadyMs)
    const signalMs = performance.now()
    const exited = Programs.kill(nodes[leaderIndex]!.process, signal)
    const recoveredMs = await Promise.race([writing.answeredAfter(signalMs), failAfterTimeout()])
    await sleep(steadyMs)
    const writeStats = await writing.stop()
    await exited
    nodes[leaderIndex] = await Cloud.startNode(nodes[leaderIndex]!)
    await Cloud.awaitCaughtUp(
      client,
      nodes[leaderIndex],
      await Effect.runPromise(entries.add({ _id: nextKey(), value }))
    )

    acknowledged += writeStats.written + 1
    inDoubt += writeStats.failed
    const found = await Effect.runPromise(entries.count())
    if (found < acknowledged || found > acknowledged + inDoubt) {
      throw new Error(`${found} values, ${acknowledged} acknowledged and ${inDoubt} in doubt`)
    }
    const seconds = (recoveredMs - signalMs) / 1000
    return { operations: 1, seconds, p50Us: seconds * 1e6, p99Us: seconds * 1e6, seen: writeStats }
  }
}

const outageMaxMs = 60_000

const failAfterTimeout = async (): Promise<never> => {
  await sleep(outageMaxMs, undefined, { ref: false })
  throw new Error(`no write was answered for ${outageMaxMs / 1000} s`)
}

interface Write {
  readonly startMs: number
  readonly tookMs: number
  readonly written: boolean
}

const startWriting = (write: () => Effect.Effect<unknown, unknown>) => {
  const running: Array<Promise<Write>> = []
  let onWritten: ((write: Write) => void) | undefined
  const begin = async (): Promise<Write> => {
    const startMs = performance.now()
    const result = await Effect.runPromise(Effect.result(write()))
    const tookMs = performance.now() - startMs
    const ended = { startMs, tookMs, written: Result.isSuccess(result) }
    if (ended.written) onWritten?.(ended)
    return ended
  }
  const timer = setInterval(() => running.push(begin()), writeIntervalMs)
  return {
    /** Resolves with the time of the first success of a write that started after `afterMs`. */
    answeredAfter: (afterMs: number) =>
      new Promise<number>((resolve) => {
        onWritten = ({ startMs }) => {
          if (startMs >= afterMs) resolve(performance.now())
        }
      }),
    stop: async () => {
      clearInterval(timer)
      const writes = await Promise.all(running)
      const written = writes.filter((write) => write.written).length
      const longestMs = Math.max(...writes.map(({ tookMs }) => tookMs))
      return { written, failed: writes.length - written, longestMs }
    }
  }
}
