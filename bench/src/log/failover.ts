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

/** Starts a cloud of three nodes. Each call of the returned function is one round. */
export const connect: Contender["connect"] = async () => {
  const nodes = await Cloud.start(3, storageOf(import.meta.url))
  const client = await Cloud.connect(nodes)
  const collection = Cloud.entriesOf(client)
  await Effect.runPromise(collection.create)
  const nextKey = makeKeyGenerator()
  let acknowledged = 0
  /** Writes that failed, but may have been applied. */
  let inDoubt = 0

  return async (): Promise<Run> => {
    const leader = await Cloud.leaderOf(client)
    const leaderIndex = nodes.findIndex(({ address }) => address === leader)
    const writer = startWriting(() => collection.add({ _id: nextKey(), value }))
    await sleep(steadyMs)
    const signalledAtMs = performance.now()
    const exited = Programs.kill(nodes[leaderIndex]!.child, signal)
    const recoveredAtMs = await Promise.race([
      writer.firstSuccessAfter(signalledAtMs),
      failAfterTimeout()
    ])
    await sleep(steadyMs)
    const writeStats = await writer.stop()
    acknowledged += writeStats.written
    inDoubt += writeStats.failed
    await exited
    nodes[leaderIndex] = await nodes[leaderIndex]!.restart()
    const latestWrite = await Effect.runPromise(collection.add({ _id: nextKey(), value }))
    acknowledged += 1
    await Cloud.awaitCaughtUp(client, nodes[leaderIndex], latestWrite)

    const storedCount = await Effect.runPromise(collection.count())
    if (storedCount < acknowledged || storedCount > acknowledged + inDoubt) {
      throw new Error(`${storedCount} stored, ${acknowledged} acknowledged and ${inDoubt} in doubt`)
    }
    // The run reports the outage as its length.
    const seconds = (recoveredAtMs - signalledAtMs) / 1000
    return { operations: 1, seconds, extraMetrics: writeStats }
  }
}

const outageMaxMs = 60_000

const failAfterTimeout = async (): Promise<never> => {
  await sleep(outageMaxMs, undefined, { ref: false })
  throw new Error(`no write succeeded for ${outageMaxMs / 1000} s`)
}

interface WriteSample {
  readonly startMs: number
  readonly latencyMs: number
  readonly isAcknowledged: boolean
}

const startWriting = (write: () => Effect.Effect<unknown, unknown>) => {
  const samples: Array<Promise<WriteSample>> = []
  let onAcknowledged: ((sample: WriteSample) => void) | undefined
  const timeWrite = async (): Promise<WriteSample> => {
    const startMs = performance.now()
    const result = await Effect.runPromise(Effect.result(write()))
    const latencyMs = performance.now() - startMs
    const sample = { startMs, latencyMs, isAcknowledged: Result.isSuccess(result) }
    if (sample.isAcknowledged) onAcknowledged?.(sample)
    return sample
  }
  const timer = setInterval(() => samples.push(timeWrite()), writeIntervalMs)
  return {
    /** Resolves with the time of the first success of a write that started after `afterMs`. */
    firstSuccessAfter: (afterMs: number) =>
      new Promise<number>((resolve) => {
        onAcknowledged = ({ startMs }) => {
          if (startMs >= afterMs) resolve(performance.now())
        }
      }),
    stop: async () => {
      clearInterval(timer)
      const writes = await Promise.all(samples)
      const written = writes.filter(({ isAcknowledged }) => isAcknowledged).length
      const longestMs = Math.max(...writes.map(({ latencyMs }) => latencyMs))
      return { written, failed: writes.length - written, longestMs }
    }
  }
}
