/** Says how full the database is, when it will be full, what takes the room, and what helps (PG19, FL6, FL7). */
import * as Base from "@distri/store/state/Base"
import * as Footprint from "@distri/store/state/Footprint"
import * as Size from "@distri/store/state/Size"
import type { Collection, State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as Effect from "effect/Effect"
import { monotonicMs } from "@distri/rpc/base/monotonicMs"
import { CurrentStart } from "@distri/rpc/base/StartProgress"
import { type Amounts, amountsOf, type Capacity, type Limit, limitNames } from "../pure/Capacity.ts"
import * as Forecast from "../pure/Forecast.ts"
import { type Limits, measure, type Usage, usageOf } from "../replica/limits.ts"
import { boundsCollection, declarationsCollection } from "../replica/systemCollections.ts"
import { makeWarn } from "../replica/warnings.ts"

export interface Fullness extends Usage {
  /** The limit that `utilization` refers to. */
  readonly limit: Limit
  /** What documents may still take of each limit. */
  readonly room: Amounts
  /** The largest first, by what that limit counts. `bytes` includes `indexBytes`. */
  readonly largest: ReadonlyArray<{
    readonly name: string
    readonly documents: number
    readonly bytes: number
    readonly indexBytes: number
  }>
  /** The memory of the results that are kept for retries. Only the limit `memory` counts it. */
  readonly resultBytes: number
  readonly cure: string
  /** Absent if the database is full, or does not grow. */
  readonly forecast?: Forecast.Forecast
}

const largestMax = 5

const fullnessOf = (
  state: State,
  limits: Limits,
  isExternal: boolean,
  history: Forecast.History
): Fullness => {
  const usage = usageOf(state, limits)
  const { max, used } = measure(state, limits)
  const limit = limitNames.findLast((each) => used[each] / max[each] === usage.utilization)!
  const by = limit === "maxDocuments" ? "documents" : "bytes"
  const largest = Array.from(Tree.entries(state.collections), ([, collection]) =>
    sizeOf(collection)
  )
    .filter(({ documents, name }) => documents > 0 && name !== declarationsCollection)
    .toSorted((a, b) => b[by] - a[by])
    .slice(0, largestMax)
  const bounds = Tree.get(state.collections, boundsCollection)?.documents
  const isBounded = (name: string) => bounds !== undefined && Tree.get(bounds, name) !== undefined
  const forecast = usage.isFull ? undefined : Forecast.estimate(history, used, max, isBounded)
  const isOfKeys = forecast?.isSoon === true && forecast.collection === Forecast.keysName
  const cure = cureOf(
    forecast?.isSoon ? forecast.limit : limit,
    limits.capacity(),
    isExternal,
    isOfKeys
  )
  const resultBytes = Footprint.ofResults(state)
  const room = {
    maxBytes: max.maxBytes - used.maxBytes,
    maxDocuments: max.maxDocuments - used.maxDocuments,
    memory: isExternal ? Infinity : max.memory - used.memory
  }
  return { ...usage, limit, room, largest, resultBytes, cure, ...(forecast && { forecast }) }
}

const cureOf = (limit: Limit, { setBy }: Capacity, isExternal: boolean, isOfKeys: boolean) => {
  const other = setBy?.[limit]
  const raise =
    limit === "memory"
      ? "give each node more memory and --max-old-space-size"
      : `raise databaseLimits.${limit} on each node`
  const more = raise + (other ? ` (${other.node} has the least)` : "")
  const move = isExternal ? "" : ', or move to PostgreSQL with "distri engine move"'
  const less = isOfKeys
    ? "Each key is kept for a day, so call mutations without a key where no caller repeats them"
    : "Delete documents or bound their collection with the option keep"
  return `${less}, ${isExternal ? "or " : ""}${more}${move}`
}

const sizeOf = (collection: Collection) => {
  const { indexes, name } = collection
  const documentBytes = indexes.reduce((rest, { bytes }) => rest - bytes, collection.bytes)
  const indexBytes = indexes.reduce((sum, index) => sum + Size.ofIndex(index), 0)
  return { name, documents: Base.size(collection), bytes: documentBytes + indexBytes, indexBytes }
}

const warningLevels = [0.7, 0.9]

const hourMs = 3_600_000
/** A forecast is logged once a day, and again when it falls below one of these. */
const urgentMs = [hourMs, 24 * hourMs]

/**
 * `check` must run once a second. It samples the database, and warns of a forecast. It also warns once at each level of
 * utilization, and again if that has been well below.
 */
export const makeMonitor = Effect.fnUntraced(function* (
  current: () => State,
  limits: Limits,
  isExternal: boolean
) {
  const warnDaily = makeWarn(yield* Effect.context<never>())
  let [warnedLevel, history] = [0, Forecast.empty]
  const fullness = () => fullnessOf(current(), limits, isExternal, history)
  const sizes = () =>
    new Map(
      Array.from(Tree.entries(current().collections), ([name, it]) => [name, amountsOf(it)])
    ).set(Forecast.keysName, {
      maxBytes: 0,
      maxDocuments: 0,
      memory: Footprint.ofResults(current())
    })

  const sample = (nowMs: number) => {
    const before = history
    history = Forecast.record(history, nowMs, sizes)
    if (history === before) return
    const { cure, forecast, utilization } = fullness()
    if (!forecast?.isSoon) return
    const { collection, fullInMs } = forecast
    warnDaily(
      "forecast",
      `${urgentMs.find((ms) => fullInMs < ms)}`,
      () =>
        `at the current rate, the database will be full in ${roughly(fullInMs)} (${Math.floor(100 * utilization)} % is used), and writes that add data will then fail. The collection ${collection} grows fastest. ${cure}`
    )
  }
  const check = Effect.gen(function* () {
    // A node that starts passes through past states.
    if ((yield* CurrentStart).stage !== undefined) return
    sample(yield* monotonicMs)
    const { isFull, utilization } = usageOf(current(), limits)
    // This renews an old measurement of the memory, which would otherwise fail the health check until the next write.
    if (isFull) limits.heap.isFull(current())
    const level = isFull ? 1 : (warningLevels.findLast((each) => utilization >= each) ?? 0)
    if (utilization < warnedLevel - 0.1) warnedLevel = level
    if (level <= warnedLevel) return
    warnedLevel = level
    yield* Effect.logWarning(describe(fullness()))
  })
  return { check, fullness }
})

const roughly = (ms: number) => {
  if (ms < 2 * hourMs) return `${Math.max(2, Math.round(ms / 60_000))} minutes`
  return ms < 48 * hourMs
    ? `${Math.round(ms / hourMs)} hours`
    : `${Math.round(ms / hourMs / 24)} days`
}

const megabytes = (bytes: number) => `${(bytes / 1e6).toFixed(1)} MB`

const describe = ({
  bytes,
  cure,
  documents,
  isFull,
  largest,
  limit,
  resultBytes,
  utilization
}: Fullness) => {
  const parts = largest
    .slice(0, 3)
    .map((one) => `${one.name} (${one.documents} documents, ${megabytes(one.bytes)})`)
  if (limit === "memory" && resultBytes > bytes / 4)
    parts.push(`results that are kept for retries (${megabytes(resultBytes)})`)
  const size = `by its limit ${limit} (${documents} documents, ${megabytes(bytes)})`
  const state = isFull
    ? `full ${size}, so writes that add data fail with DatabaseFull`
    : `${Math.floor(100 * utilization)} % full ${size}; at 100 %, writes that add data fail with DatabaseFull`
  return `the database is ${state}. The most room goes to ${parts.join(", ") || "the program itself"}. ${cure}`
}
