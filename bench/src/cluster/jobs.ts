/** Starts three nodes that work on one queue. This process is one of them, and also offers the jobs. */
import { Database } from "@distri/core"
import { Context, Effect } from "effect"
import type { Contender } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"
import { offerAndDrain } from "./offerAndDrain.ts"
import * as Runners from "./runners.ts"

export const connect: Contender["connect"] = async () => {
  process.env["BENCH_QUEUE_LIMITS"] = String(new URL(import.meta.url).searchParams.has("limits"))
  const { layer, Noops } = await import("./jobsRunner.ts")
  const node = await Runners.startAndJoin("jobsRunner.ts", layer)
  let id = 0
  const offer = Effect.provideContext(
    Effect.suspend(() => Noops.offer({ id: id++ })),
    node
  )
  const pending = Context.get(node, Database).documents.count("distri--cluster-jobs", {
    state: "pending"
  })
  return offerAndDrain(loopEffect(offer), async () => (await Effect.runPromise(pending)) > 0)
}
