/**
 * The routes that say what keeps the nodes busy: the heaviest users, and migrations and cascades. They are no part
 * of the status, so that the nodes are asked only while a page shows them (DA28).
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import type { Client } from "@distri/core/Client"
import { ListCascades, ListMigrations } from "@distri/features/upgrades/DataServices"
import { Diagnosis } from "@distri/features/monitoring/StatusServices"
import { offers, type UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import { Address } from "@distri/rpc/transport/Address"
import type { Route } from "@distri/gateway/Http"
import { fetchStatus, reportsOf } from "@distri/core/operator/nodeStatus"
import type { Upkeep } from "../protocol/api.ts"
import { usageOf } from "../overview/usage.ts"

const spacingMs = 2000

export const activityRoutes = (client: Client["Service"]): ReadonlyArray<Route> => [
  sharedRoute("/api/usage", readUsage(client)),
  sharedRoute("/api/upkeep", readUpkeep(client))
]

/** All pages share one result for `spacingMs`, also one that is an error. */
const sharedRoute = (
  path: string,
  read: Effect.Effect<unknown, Effect.Error<ReturnType<typeof readUpkeep>>>
): Route => {
  const lock = Semaphore.makeUnsafe(1)
  let latest: { atMs: number; result: typeof read } | undefined
  const readIfDue = Effect.gen(function* () {
    const atMs = Number(yield* Clock.monotonicTimeNanos) / 1e6
    if (latest === undefined || atMs - latest.atMs >= spacingMs)
      latest = { atMs, result: Effect.fromResult(yield* Effect.result(read)) }
    return yield* latest.result
  })
  return {
    method: "GET",
    path,
    permissions: [],
    handle: (exchange) =>
      Effect.flatMap(lock.withPermit(readIfDue), (value) =>
        exchange.sendJson(JSON.stringify(value))
      )
  }
}

const at = ({ address }: UpdateInfo) =>
  ({ node: Address.make(address), timeout: "1500 millis" }) as const

const readUsage = Effect.fnUntraced(function* (client: Client["Service"]) {
  const diagnose = (info: UpdateInfo) =>
    Effect.orElseSucceed(fetchStatus(client.call, info, Diagnosis), () => undefined)
  return usageOf(
    yield* Effect.forEach(
      yield* reportsOf(client),
      (info) => Effect.map(diagnose(info), (reply) => ({ node: info.node, reply })),
      { concurrency: "unbounded" }
    )
  )
})

/** Asks the leader if it can, since only that knows when it will migrate. */
const readUpkeep = Effect.fnUntraced(function* (client: Client["Service"]) {
  const offering = (yield* reportsOf(client)).filter(
    (info) => info.state === "ready" && offers(info, ListMigrations)
  )
  const info = offering.findLast(({ role }) => role === "leader") ?? offering[0]
  if (info === undefined) return { migrations: [], cascades: [] } satisfies Upkeep
  const migrations = yield* client.call(ListMigrations, { count: false }, at(info))
  return {
    migrations: migrations.filter(({ outdated = 0, unfit = 0 }) => outdated + unfit > 0),
    cascades: yield* client.call(ListCascades, undefined, at(info))
  } satisfies Upkeep
})
