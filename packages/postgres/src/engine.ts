/** Puts together what reads and writes the documents of one node. */
import { scanMaxDefault } from "@distri/store/state/Base"
import * as Effect from "effect/Effect"
import { totalmem } from "node:os"
import { getHeapStatistics } from "node:v8"
import { Cache } from "./cache.ts"
import * as Committer from "./committer.ts"
import * as Follower from "./follower.ts"
import * as Loader from "./loader.ts"
import * as Publisher from "./publisher.ts"
import { Run } from "./run.ts"
import * as Runner from "./runner.ts"
import type { Server } from "./server/server.ts"
import { Slots } from "./slots.ts"
import type { Limits } from "./table.ts"

export interface Options {
  readonly resident?: ReadonlyArray<string>
  /** For tests. */
  readonly limits?: Partial<Limits>
  /** For tests: the log time of the next commit, in place of the server's. */
  readonly timeMs?: () => number
}

export type Engine = Effect.Success<ReturnType<typeof make>>

const mebibyte = 1024 * 1024

const defaultLimits = (heapBytes: number): Limits => ({
  pageMax: 2000,
  scanMax: scanMaxDefault,
  cacheBytes: Math.min(heapBytes / 16, 256 * mebibyte),
  workBytes: Math.min(heapBytes / 8, 256 * mebibyte),
  sharedBytes: heapBytes / 32,
  turnWaitMs: 5000
})

/** Bun has no heap limit. Its `node:v8` walks the whole heap, and reports a limit that grows with use. */
const heapLimitBytes = () =>
  "bun" in process.versions
    ? Math.min(process.constrainedMemory() || Infinity, totalmem()) / 2
    : getHeapStatistics().heap_size_limit

export const make = Effect.fnUntraced(function* (server: Server, options: Options = {}) {
  const limits = { ...defaultLimits(heapLimitBytes()), ...options.limits }
  const follower = yield* Follower.make(server, new Cache(limits.cacheBytes), limits)
  const loader = yield* Loader.make(server, follower)
  const runner = Runner.make(loader, limits)
  // All reads wait for a resident collection, so it must not wait for their memory.
  const publisher = Publisher.make(
    follower,
    (begin) => Effect.suspend(() => new Run().finish(begin, loader.load)),
    options.resident ?? []
  )
  const { commit, serial } = yield* Committer.make(
    server,
    follower,
    publisher,
    limits,
    options.timeMs
  )
  const slots = new Slots({ committer: serial, follower, limits, publisher, runner })
  return { commit, follower, limits, loader, publisher, runner, slots }
})
