/** Says how full the database is, what takes the room, and what helps. Warns before writes are refused (PG19). */
import * as Base from "@distri/store/state/Base"
import * as Footprint from "@distri/store/state/Footprint"
import * as Size from "@distri/store/state/Size"
import type { Collection, State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as Effect from "effect/Effect"
import { CurrentStart } from "../../../StartProgress.ts"
import { type Limits, type Usage, usageOf } from "./limits.ts"

export interface Fullness extends Usage {
  /** The limit that `utilization` refers to. */
  readonly limit: "maxBytes" | "maxDocuments" | "memory"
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
}

const largestMax = 5

export const fullnessOf = (state: State, limits: Limits, isExternal: boolean): Fullness => {
  const usage = usageOf(state, limits)
  const limit = nearestLimit(usage, limits)
  const measure = limit === "maxDocuments" ? "documents" : "bytes"
  const largest = Array.from(Tree.entries(state.collections), ([, collection]) =>
    sizeOf(collection)
  )
    .filter(({ documents }) => documents > 0)
    .toSorted((a, b) => b[measure] - a[measure])
    .slice(0, largestMax)
  const wayOut = isExternal ? "" : ', or move to PostgreSQL: see "distri engine copy --help"'
  const cure = `${cures[limit]}${wayOut}`
  return { ...usage, limit, largest, resultBytes: Footprint.ofResults(state), cure }
}

const nearestLimit = ({ bytes, documents, utilization }: Usage, limits: Limits) => {
  if (utilization === bytes / limits.maxBytes) return "maxBytes"
  return utilization === documents / limits.maxDocuments ? "maxDocuments" : "memory"
}

const cures = {
  maxBytes: "Delete documents, drop indexes, raise databaseLimits.maxBytes on each node",
  maxDocuments: "Delete documents, raise databaseLimits.maxDocuments on each node",
  memory: "Delete documents, drop indexes, give each node more memory and --max-old-space-size"
}

const sizeOf = (collection: Collection) => {
  const { indexes, name } = collection
  const documentBytes = indexes.reduce((rest, { bytes }) => rest - bytes, collection.bytes)
  const indexBytes = indexes.reduce((sum, index) => sum + Size.ofIndex(index), 0)
  return { name, documents: Base.size(collection), bytes: documentBytes + indexBytes, indexBytes }
}

const warningLevels = [0.7, 0.9, 1]

/** Makes an effect that warns once at each level of utilization, and again if that has been well below. */
export const warnBeforeFull = (current: () => State, limits: Limits, isExternal: boolean) => {
  let warnedLevel = 0
  return CurrentStart.use(({ stage }) => {
    // A node that starts passes through past states.
    if (stage !== undefined) return Effect.void
    const { utilization } = usageOf(current(), limits)
    const level = warningLevels.findLast((each) => utilization >= each) ?? 0
    if (utilization < warnedLevel - 0.1) warnedLevel = level
    if (level <= warnedLevel) return Effect.void
    warnedLevel = level
    return Effect.logWarning(describe(fullnessOf(current(), limits, isExternal)))
  })
}

const megabytes = (bytes: number) => `${(bytes / 1e6).toFixed(1)} MB`

const describe = ({
  bytes,
  cure,
  documents,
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
  const state =
    utilization >= 1
      ? `full ${size}, so writes that add data fail with DatabaseFull`
      : `${Math.floor(100 * utilization)} % full ${size}; at 100 %, writes that add data fail with DatabaseFull`
  return `the database is ${state}. The most room goes to ${parts.join(", ") || "the program itself"}. ${cure}`
}
