/**
 * Lets the probes of a gateway's pages share their way to the leader (FN49).
 *
 * An open page asks for a sync every 5 s, to learn whether the cloud answers, and each sync wakes all nodes. A probe
 * looks like any other sync, except that its page has been quiet. A sync that starts later promises more, so waiting
 * is safe.
 */
import type { Identity } from "@distri/rpc/request/Access"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"

const quietMs = 4000
const gapMs = 200

export interface Probes {
  /** A call of the page has ended, so a user may be waiting for its next sync. */
  readonly onCall: (page: Identity) => void
  /** Runs `sync` at once, unless it is a probe and others have just run. */
  readonly start: (page: Identity, sync: () => void) => void
}

export const make = Effect.gen(function* () {
  const fork = yield* FiberSet.makeRuntime()
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const activeAtMs = new WeakMap<Identity, number>()
  /** Undefined while no probe has run lately. */
  let waiting: Array<() => void> | undefined

  const runInRounds = Effect.fnUntraced(function* (syncs: Array<() => void>) {
    waiting = syncs
    while (syncs.length > 0) {
      for (const sync of syncs.splice(0)) sync()
      yield* Effect.sleep(gapMs)
    }
    waiting = undefined
  })

  const probes: Probes = {
    onCall: (page) => void activeAtMs.set(page, nowMs()),
    start: (page, sync) => {
      const isProbe = nowMs() - (activeAtMs.get(page) ?? Infinity) >= quietMs
      activeAtMs.set(page, nowMs())
      if (!isProbe) sync()
      else if (waiting === undefined) fork(runInRounds([sync]))
      else waiting.push(sync)
    }
  }
  return probes
})
