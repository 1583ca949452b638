/** The vectors and searches of the benchmarks `vectors`, and their true nearest neighbours. */
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { RunLoad } from "../Benchmark.ts"
import { summarize } from "../closedLoop.ts"
import { times } from "../limits/operations.ts"

export const [count, dimensions, queryCount, limit] = [100_000, 384, 200, 10]
export const fileName = "embeddings.f32"

/** By task: the number of tenants. Vector `n` belongs to tenant `n % tenants`, and search `q` to `q % tenants`. */
export const tenantsByTask: Readonly<Record<string, number>> = { "1 %": 100, "10 %": 10, all: 1 }

export interface Embeddings {
  readonly vectorOf: (n: number) => Float32Array
  readonly queryOf: (q: number) => Float32Array
  /** By exact float32 scores. */
  readonly nearestOf: (q: number, tenants: number) => ReadonlyArray<number>
}

export const load = (): Embeddings => {
  const folder = process.env["BENCH_VECTORS"] ?? ""
  if (!existsSync(join(folder, fileName)))
    throw new Error("skipped, BENCH_VECTORS must name the folder that vectors/embed.ts has filled")
  const { buffer, byteOffset, length } = readFileSync(join(folder, fileName))
  const all = new Float32Array(buffer, byteOffset, length / 4)
  const vectorOf = (n: number) => all.subarray(n * dimensions, (n + 1) * dimensions)
  const queryOf = (q: number) => vectorOf(count + q)
  const path = join(folder, "nearest.json")
  if (!existsSync(path))
    writeFileSync(path, JSON.stringify(times(queryCount, (q) => findNearest(all, q))))
  const nearest = JSON.parse(readFileSync(path, "utf8"))
  return { vectorOf, queryOf, nearestOf: (q, tenants) => nearest[q][tenants] }
}

/** The vectors have the length 1, so their dot product is their cosine. */
const findNearest = (all: Float32Array, q: number) => {
  const query = all.slice((count + q) * dimensions, (count + q + 1) * dimensions)
  const scores = new Float64Array(count).map((_, n) => {
    let sum = 0
    for (let at = 0; at < dimensions; at += 1) sum += query[at]! * all[n * dimensions + at]!
    return sum
  })
  const ranked = times(count, (n) => n).toSorted((a, b) => scores[b]! - scores[a]!)
  const among = (tenants: number) =>
    ranked.filter((n) => n % tenants === q % tenants).slice(0, limit)
  return Object.fromEntries(
    Object.values(tenantsByTask).map((tenants) => [tenants, among(tenants)])
  )
}

/** Returns the numbers of the vectors that it has found. */
export type Find = (q: number, tenants: number) => Promise<ReadonlyArray<number>>

/** A contender's run, with the recall of all searches so far. `before` precedes each search, and is not timed. */
export const measure = (
  { nearestOf }: Embeddings,
  find: Find,
  sizes: { readonly bytesPerDocument?: number; readonly bytesPerVector?: number },
  before?: (q: number, tenants: number) => Promise<unknown>
): RunLoad => {
  const recallsByTask = new Map<string, Array<number>>()
  return async ({ durationMs, task }) => {
    const tenants = tenantsByTask[task!]!
    const recalls = recallsByTask.get(task!) ?? []
    recallsByTask.set(task!, recalls)
    const [latenciesMs, startMs] = [[] as Array<number>, performance.now()]
    while (performance.now() - startMs < durationMs) {
      const q = recalls.length % queryCount
      await before?.(q, tenants)
      const sentMs = performance.now()
      const found = await find(q, tenants)
      latenciesMs.push(performance.now() - sentMs)
      recalls.push(nearestOf(q, tenants).filter((n) => found.includes(n)).length / limit)
    }
    const distinct = recalls.slice(0, queryCount)
    return {
      ...summarize(latenciesMs, latenciesMs.length, startMs),
      seconds: sum(latenciesMs) / 1000,
      extraMetrics: { ...sizes, recall: sum(distinct) / distinct.length }
    }
  }
}

const sum = (all: ReadonlyArray<number>) => all.reduce((a, b) => a + b, 0)
