/** The tasks of `bench ab` whose operation is one call of `db` in a mutation. */
import * as Effect from "effect/Effect"
import type { Contender } from "../../Benchmark.ts"
import { loopEffect } from "../../closedLoop.ts"
import * as Cloud from "../../log/Cloud.ts"
import { callsPerMutation, Fill, Member, methods, pages, Repeat, shop } from "./app.ts"

export const serve = () => {
  process.env["BENCH_CHECKOUT"] = new URL(import.meta.url).searchParams.get("checkout")!
  return Cloud.serve("disk", import.meta.url)
}

export const connect: Contender["connect"] = async (port) => {
  const client = await Cloud.connect(port)
  for (let page = 0; page < pages; page += 1) await Effect.runPromise(client.call(Fill, page))
  return async (load) => {
    const method = methods.find((each) => load.task!.endsWith(each))!
    const call = client.call(Repeat, { method, isRuled: load.task!.startsWith("ruled") })
    const timesUs: Array<number> = []
    const run = await loopEffect(
      Effect.map(Member.as({ id: shop })(call), (us) => timesUs.push(us))
    )(load)
    return {
      ...run,
      operations: run.operations * callsPerMutation,
      extraMetrics: { handlerUs: Float64Array.from(timesUs).toSorted()[timesUs.length >> 1]! },
      leader: await Cloud.leaderOf(client)
    }
  }
}
