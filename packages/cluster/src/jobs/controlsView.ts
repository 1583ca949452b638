/** This node's view of the documents in `controls.ts`. It tells how many jobs a queue or a group may start, and why. */
import type { WaitReason } from "@distri/features/admin/services/Work"
import { Database } from "@distri/database/node/Database"
import type { Found } from "@distri/database/protocol/Documents"
import * as Tree from "@distri/store/tree/Tree"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Stream from "effect/Stream"
import type { Follower } from "./changes.ts"
import * as Rate from "./pure/Rate.ts"
import {
  claimsIdOf,
  type Control,
  Controls,
  historyOf,
  type Limits,
  stoppedBy
} from "./controls.ts"
import { LogClock } from "./logClock.ts"
import { Mirror, readAll } from "./mirror.ts"

/** If a job has to end or an operator has to act first, `waitMs` is infinite. */
export interface Room extends Rate.Room {
  readonly waitsFor?: WaitReason
}

/** Without `name`, anything may have changed. `stopped` is the scope of a pause or hold. */
export type Listener = (name?: string, stopped?: string) => void

const unlimited: Room = { jobs: Infinity, waitMs: 0 }

export class ControlsView {
  readonly clock: LogClock
  readonly mirror = new Mirror<Control>()
  readonly listeners = new Set<Listener>()
  /** The ids of the pauses and holds of each scope. */
  readonly stops = new Map<string, Set<string>>()

  constructor(makeClock: (onLeap: () => void) => LogClock) {
    this.clock = makeClock(() => this.tell())
  }

  tell(name?: string, stopped?: string): void {
    for (const listener of this.listeners) listener(name, stopped)
  }

  set(id: string, found: Found<Control> | undefined): void {
    const before = this.mirror.all.get(id)?.document
    this.mirror.set(id, found, this.clock.monotonicMs())
    const at = found?.document.latestAt?.getTime()
    // A reservation leaves the latest claim as it is.
    if (at !== undefined && found!.document.reservedBy === undefined) this.clock.noteSeen(at)
    const scope = stoppedBy(id)
    if (scope !== undefined) {
      const ids = this.stops.get(scope) ?? new Set()
      if (found === undefined) ids.delete(id)
      else ids.add(id)
      if (ids.size === 0) this.stops.delete(scope)
      else this.stops.set(scope, ids)
    }
    const name = (found?.document ?? before)?.name
    if (name !== undefined) this.tell(name, scope)
  }

  claimsOf(scope: string) {
    return this.mirror.all.get(claimsIdOf(scope))
  }

  stopsOf(scope: string): ReadonlyArray<Control> {
    return Array.from(this.stops.get(scope) ?? [], (id) => this.mirror.all.get(id)!.document)
  }

  /** How long the scope is paused or held back. */
  stoppedMs(scope: string): number {
    if (!this.stops.has(scope)) return 0
    const ends = this.stopsOf(scope).map(({ expiresAt }) => expiresAt?.getTime() ?? Infinity)
    return Math.max(0, Math.max(...ends) - this.clock.now())
  }

  rateRoomOf(scope: string, rates: Limits["rates"]): Rate.Room {
    if (rates.length === 0) return unlimited
    const history = historyOf(this.claimsOf(scope)?.document)
    return Rate.roomOf(rates, history, (at) => this.clock.ageOf(at))
  }

  roomOf(scope: string, limits: Limits, running: number): Room {
    const stoppedMs = this.stoppedMs(scope)
    if (stoppedMs > 0)
      return { jobs: 0, waitMs: stoppedMs, waitsFor: stoppedMs === Infinity ? "paused" : "rate" }
    const byRate = this.rateRoomOf(scope, limits.rates)
    if (byRate.jobs === 0) return { ...byRate, waitsFor: "rate" }
    const slots = (limits.running ?? Infinity) - running
    if (slots <= 0) return { jobs: 0, waitMs: Infinity, waitsFor: "concurrency" }
    return { jobs: Math.min(byRate.jobs, slots), waitMs: 0 }
  }
}

/** The caller must pass the changes of the collection to `follower`. */
export const make = Effect.gen(function* () {
  const { barrier, documents, host } = yield* Database
  const clock = yield* Clock.Clock
  const view = new ControlsView((onLeap) => new LogClock(host!, clock, onLeap))
  const { mirror } = view
  const published = Latch.makeUnsafe()
  let versionSeen = 0
  const follower: Required<Follower> = {
    onChange: ({ after, id }) => view.set(id, after as Found<Control> | undefined),
    onMissed: () => {
      mirror.invalidate()
      view.clock.noteMissed()
      view.tell()
    },
    onVersion: (version) => {
      versionSeen = version
      published.openUnsafe()
    }
  }

  const exists = () => Tree.get(host!.current().collections, Controls.collection) !== undefined
  const read = Stream.suspend(() =>
    exists() ? readAll<Control>(documents, { collection: Controls.collection }) : Stream.empty
  )
  const load = mirror.load(
    read,
    (found) => view.set(found.document._id, found),
    () => view.stops.clear()
  )
  const isAt = (version: number) => mirror.isLoaded && versionSeen >= version
  /** Waits until the view has all changes up to `version`. */
  const awaitVersion = Effect.fnUntraced(function* (version: number) {
    while (!isAt(version)) {
      published.closeUnsafe()
      yield* mirror.isLoaded ? published.await : load
    }
  })
  const catchUp = Effect.flatMap(barrier, awaitVersion)
  return { view, follower, documents, exists, isAt, awaitVersion, catchUp }
})

export type Controller = Effect.Success<typeof make>
