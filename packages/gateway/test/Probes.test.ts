import type { Identity } from "@distri/rpc/request/Access"
import { assert } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { simulated } from "../../harness/simulated.ts"
import * as Probes from "../src/websocket/probes.ts"

simulated("[FN49] the probes of quiet pages run in rounds, and a sync after a call at once", () =>
  Effect.gen(function* () {
    const probes = yield* Probes.make
    const clock = yield* Clock.Clock
    const pages = Array.from({ length: 101 }, () => ({}) as Identity)
    pages.forEach(probes.onCall)
    yield* Effect.sleep("5 seconds")

    const [caller, ...quiet] = pages
    const runs: Array<{ atMs: number; waitedMs: number }> = []
    for (const page of quiet) {
      const askedAtMs = clock.currentTimeMillisUnsafe()
      probes.start(page, () => {
        const atMs = clock.currentTimeMillisUnsafe()
        runs.push({ atMs, waitedMs: atMs - askedAtMs })
      })
      yield* Effect.sleep(10)
    }
    let hasRun = false
    probes.onCall(caller!)
    probes.start(caller!, () => (hasRun = true))
    assert.isTrue(hasRun)

    yield* Effect.sleep("1 second")
    assert.lengthOf(runs, 100)
    assert.equal(runs[0]!.waitedMs, 0)
    assert.isAtMost(Math.max(...runs.map(({ waitedMs }) => waitedMs)), 200)
    assert.isAtMost(new Set(runs.map(({ atMs }) => atMs)).size, 6)
  })
)
