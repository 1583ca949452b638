/** The contenders of `archive.ts`. */
import { StorageStats } from "@distri/core"
import * as Effect from "effect/Effect"
import assert from "node:assert/strict"
import { fileURLToPath } from "node:url"
import type { Contender, RunLoad } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"
import { fill } from "../lists/fill.ts"
import * as Cloud from "../log/Cloud.ts"
import * as Programs from "../programs.ts"
import { Accounts, Transfer } from "../transfers/app.ts"

const mode = new URL(import.meta.url).searchParams.get("mode")
const accountCount = 1000

export const connect: Contender["connect"] = async () => {
  const storage = Programs.makeTempFolder("storage", "disk")
  Object.assign(process.env, { STORAGE: storage, CONTINUOUS: mode !== "scheduled" })
  const client = await Cloud.connect(
    await Cloud.start(1, "disk", { program: Cloud.programOf(import.meta.url) })
  )
  const untilShipped = () =>
    Programs.pollUntil("the upload", async () => {
      // Frequent polls would add to the node's processor time.
      const stats = await Effect.runPromise(Effect.delay(client.call(StorageStats, undefined), 500))
      return stats.backupAgeMs !== null && !stats.archiveLagMs
    })
  const accounts = client.collection(Accounts)
  await Effect.runPromise(accounts.create)
  await Effect.runPromise(
    fill(accounts, 0, accountCount, (n) => ({ _id: String(n), balance: 1e9 }))
  )
  await untilShipped()
  let turn = 0
  const next = () => turn++ % accountCount
  const loop = loopEffect(
    Effect.suspend(() => client.call(Transfer, { from: next(), to: next(), amount: 1 }))
  )
  const commit: RunLoad = async (load) => {
    const before = Programs.cpuUsByProgram()
    const run = await loop(load)
    // The last upload belongs to this run, and must not slow down that of the other contender.
    await untilShipped()
    return { ...run, cpuUsByProgram: Programs.cpuUsBetween(before, Programs.cpuUsByProgram()) }
  }
  return mode === "replay" ? measureReplay(commit, storage) : commit
}

/** The first run commits for its duration. A later one extends the log to its multiple of that. */
const measureReplay = (commit: RunLoad, storage: string): RunLoad => {
  let [mutations, unit] = [0, 0]
  return async ({ durationMs, inFlight: multiple }) => {
    const length =
      unit === 0
        ? { durationMs: multiple * durationMs }
        : { durationMs: Infinity, operations: multiple * unit - mutations }
    const run = await commit({ inFlight: 64, ...length })
    mutations += run.operations
    unit = mutations / multiple
    const file = fileURLToPath(new URL("replay.ts", import.meta.url))
    const { greeting } = await Programs.startScript("replay", [file, storage])
    const { moved, peakMegabytes, seconds } = greeting as Record<
      "moved" | "peakMegabytes" | "seconds",
      number
    >
    assert.equal(moved, mutations)
    const commitRate = run.operations / run.seconds
    const speedup = mutations / seconds / commitRate
    return {
      operations: mutations,
      seconds,
      extraMetrics: { commitRate, speedup, mutations, peakMegabytes }
    }
  }
}
