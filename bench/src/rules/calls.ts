/** The contenders of `rules.ts`. */
import { makeBy } from "effect/Array"
import * as Effect from "effect/Effect"
import assert from "node:assert/strict"
import type { Contender } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"
import * as Cloud from "../log/Cloud.ts"
import { AddTenant, Guest, Member, Open, Page, Ruled, ticketsOfTenant } from "./app.ts"

export const serve = () => Cloud.serve("memory", import.meta.url)

export const connect: Contender["connect"] = async (port) => {
  const client = await Cloud.connect(port)
  const parameters = new URL(import.meta.url).searchParams
  const tenants = makeBy(Number(parameters.get("tenants")), (at) => `t${at}`)
  await Effect.runPromise(
    Effect.forEach(tenants, (id) => client.call(AddTenant, id), { concurrency: 16 })
  )
  const tasks = {
    ruled: (id: string) => Member.as({ id })(client.call(Ruled, id)),
    open: (id: string) => Guest.as({ id })(client.call(Open, id)),
    page: (id: string) => Member.as({ id })(client.call(Page, id))
  }
  assert.equal(await Effect.runPromise(tasks.page(tenants[0])), ticketsOfTenant)
  const task = tasks[parameters.get("task") as "ruled"]
  let calls = 0
  const loop = loopEffect(Effect.suspend(() => task(tenants[calls++ % tenants.length]!)))
  return async (load) => ({ ...(await loop(load)), leader: await Cloud.leaderOf(client) })
}
