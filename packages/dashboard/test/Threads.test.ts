import { CloudNode } from "@distri/core"
import { ThreadStats } from "@distri/rpc/threads/ThreadStats"
import { assert } from "@effect/vitest"
import { Context } from "effect"
import { test } from "../../gateway/test/support.ts"
import { startBusyWorker } from "../../harness/busyThreads.ts"
import { makeSampler } from "../src/overview/sampler.ts"
import { markup, startNodeWith } from "./support.ts"

test("[TH13] lists the thread pools, and asks only the nodes that have some", function* () {
  const { client, context } = yield* startNodeWith()
  yield* startBusyWorker({ cluster: markup, seeds: [Context.get(context, CloudNode).address] })
  const asked: Array<string> = []
  const call: typeof client.call = (service, ...rest) => {
    asked.push(service._tag)
    return client.call(service, ...rest)
  }
  const { nodes, threadPools } = yield* yield* makeSampler({ ...client, call }, 1000)
  assert.lengthOf(nodes, 2)
  assert.lengthOf(
    asked.filter((name) => name === ThreadStats._tag),
    1
  )
  const services = [{ name: "Parse", concurrency: 2 }]
  assert.deepStrictEqual(threadPools, [
    { node: "worker", services, threads: 2, busy: 2, queued: 3, replaced: 0 }
  ])
})
