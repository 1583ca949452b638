/** The module that Distri's threads import. */
import { Batch, Service } from "@distri/core"
import { Threads } from "@distri/node"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Tasks } from "./tasks.ts"
import { work } from "./work.ts"

const task = { payload: Schema.Number, success: Schema.Number, repeat: "pure" } as const
export class Work extends Service.make("Work", task) {}
export class WorkInNode extends Service.make("WorkInNode", task) {}
export class WorkAlone extends Service.make("WorkAlone", task) {}

const handler = (steps: number) => Effect.sync(() => work(steps))

const two = { threads: 2, threadsMin: 2 }
export const twoThreads = Threads.layer(import.meta.url, [Work], Work.toLayer(handler), two)
export const twoInNode = Threads.layer(import.meta.url, [WorkInNode], WorkInNode.toLayer(handler), {
  ...two,
  isolation: "thread"
})
export const oneThread = Threads.layer(import.meta.url, [WorkAlone], WorkAlone.toLayer(handler), {
  threads: 1
})

export const runBatch = Effect.fnUntraced(function* (
  service: typeof Work | typeof WorkAlone | typeof WorkInNode,
  { count, steps }: Tasks
) {
  const payloads = Array.from({ length: count }, () => steps)
  const results = yield* Batch.all(service, payloads)
  return results.reduce((sum, result) => sum + result, 0)
})
