/** Polls the nodes only when a page asks, and at most once per interval for all pages together (DA2). */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Semaphore from "effect/Semaphore"
import type { Client } from "@distri/core/Client"
import {
  DashboardStats,
  DetailedStats,
  Diagnosis,
  EngineStats,
  ReplicaStats,
  StorageStats
} from "@distri/features/monitoring/StatusServices"
import { StatsService } from "@distri/features/monitoring/StatsService"
import { ServiceKinds } from "@distri/core/cloud/ServiceKinds"
import { IndexStats } from "@distri/database/protocol/IndexStats"
import { MissingIndexes } from "@distri/database/protocol/MissingIndexes"
import type { UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import { Address } from "@distri/rpc/transport/Address"
import { ThreadStats } from "@distri/rpc/threads/ThreadStats"
import { fetchStatus, reportsOf } from "@distri/core/operator/nodeStatus"
import type { Supervisor } from "../protocol/Supervisor.ts"
import type { Status } from "../protocol/api.ts"
import type { Reply } from "./nodes.ts"
import * as Overview from "./overview.ts"
import { makeWorkSampler } from "./workSampler.ts"

/** Returns the cloud's status as of the latest poll. Polls first if a poll is due. */
export type Sampler = Effect.Effect<Omit<Status, "allowsCalls" | "allowsEdits" | "supervisor">>

const timeout = "1500 millis"
/** If a poll is overdue by more than this, as when no page was open, the earlier polls are discarded. */
const overdueMaxMs = 65_000

const monotonicMs = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos) / 1e6)

export const makeSampler = Effect.fnUntraced(function* (
  client: Client["Service"],
  intervalMs: number,
  supervisor?: Supervisor["Service"]
) {
  const scope = yield* Effect.scope
  const lock = Semaphore.makeUnsafe(1)
  const sampleWork = yield* makeWorkSampler(client)
  let state: Overview.State | undefined
  let nextPollAtMs = -Infinity

  /**
   * Polls if a poll was due at `requestedAtMs`, when the request arrived. So the requests that queued behind
   * a slow poll cause at most one more poll.
   */
  const getStatus = Effect.fnUntraced(function* (requestedAtMs: number) {
    if (state === undefined || requestedAtMs >= nextPollAtMs) {
      const nowMs = yield* monotonicMs
      const previous = nowMs - nextPollAtMs > overdueMaxMs ? undefined : state
      nextPollAtMs = nowMs + intervalMs
      const transition = supervisor?.status().transition
      const polled = yield* poll(client)
      state = Overview.step(previous, {
        ...polled,
        isDevelopment: supervisor !== undefined,
        transition,
        work: yield* sampleWork(nowMs, polled.samples)
      })
    }
    return {
      ...state.overview,
      intervalMs,
      nextInMs: Math.max(0, nextPollAtMs - (yield* monotonicMs))
    }
  })
  // Forked, so that a page that closes does not interrupt the poll.
  const sampler: Sampler = Effect.flatMap(monotonicMs, (nowMs) =>
    lock.withPermit(getStatus(nowMs))
  ).pipe(Effect.withTracerEnabled(false), Effect.forkIn(scope), Effect.flatMap(Fiber.join))
  return sampler
})

const poll = Effect.fnUntraced(function* ({ call, nodes }: Client["Service"]) {
  const atMs = yield* Clock.currentTimeMillis
  let error: string | undefined
  /** Turns a failure into `undefined`, and keeps the first error message. */
  const orUndefined = Effect.catch(({ message }: Error) =>
    Effect.sync(() => void (error ??= message))
  )
  const readReports = reportsOf({ nodes })
  // Any call discovers the nodes, because a node sends all their reports before its first reply.
  if ((yield* readReports).length === 0)
    yield* orUndefined(call(StatsService, undefined, { timeout }))

  const fetchStats = (info: UpdateInfo): Effect.Effect<Reply, Error> => {
    const options = { node: Address.make(info.address), timeout } as const
    const calls = {
      detailed: call(DetailedStats, undefined, options),
      kinds: Effect.map(fetchStatus(call, info, ServiceKinds), (kinds) => kinds ?? []),
      extras: call(DashboardStats, undefined, options),
      servers: call(EngineStats, undefined, options),
      replica: call(ReplicaStats, undefined, options),
      storage: fetchStatus(call, info, StorageStats),
      diagnosis: fetchStatus(call, info, Diagnosis),
      threadPools: fetchStatus(call, info, ThreadStats),
      missingIndexes: call(MissingIndexes, {}, options),
      indexes: call(IndexStats, undefined, options)
    }
    return Effect.map(
      Effect.all(calls, { concurrency: "unbounded" }),
      ({ detailed, extras, indexes, ...rest }) => ({
        ...detailed,
        ...extras,
        ...indexes,
        ...rest
      })
    )
  }
  const samples = yield* Effect.forEach(
    yield* readReports,
    (info) =>
      Effect.map(orUndefined(fetchStats(info)), (reply) => ({
        info,
        // Another node may have taken over the address.
        reply: reply?.stats.node === info.node ? reply : undefined
      })),
    { concurrency: "unbounded" }
  )
  return { atMs, samples, error } satisfies Overview.Poll
})
