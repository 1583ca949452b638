/** The documents and the tasks of the benchmark `postgres`. Each call draws its target, so few hit a cache. */
import type * as Effect from "effect/Effect"
import type { Load } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"

/** The transaction reads two documents, and changes both. */
export const tasks = ["get", "find 20", "add", "update", "transaction"] as const

export const note = "lorem ipsum ".repeat(100).slice(0, 800)

const idOf = (n: number) => `a${String(n).padStart(9, "0")}`
const below = (n: number) => Math.floor(Math.random() * n)

export const accountsOf = (moduleUrl: string) => {
  const size = Number(new URL(moduleUrl).searchParams.get("rows"))
  const cities = Math.ceil(size / 300)
  const make = (n: number) => ({
    _id: idOf(n),
    email: `${(n * 2654435761) % 2 ** 32}@example.com`,
    city: `city ${n % cities}`,
    age: 20 + (Math.floor(n / cities) % 60),
    balance: 100,
    note
  })
  let added = size
  return {
    size,
    cities,
    make,
    another: () => ({ ...make(added), email: `${below(2 ** 32)}.${added++}@example.com` }),
    anyId: () => idOf(below(size)),
    /** At least 20 accounts of the city have this age or a higher one. */
    anyRange: () => ({ city: `city ${below(cities)}`, age: 20 + below(55) })
  }
}

export const measure =
  (operations: Record<(typeof tasks)[number], Effect.Effect<unknown, unknown>>) => (load: Load) =>
    loopEffect(operations[load.task as keyof typeof operations])(load)
