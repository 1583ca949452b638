/** A cloud whose handler is written with async functions and five libraries from npm. */
import { Client, CloudNode, Service } from "@distri/core"
import { Mutex } from "async-mutex"
import Bottleneck from "bottleneck"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import ky from "ky"
import PQueue from "p-queue"
import pRetry from "p-retry"
import type * as Sim from "../../src/Sim.ts"

class Quote extends Service.make("Quote", { payload: Schema.String, success: Schema.String }) {}

const quote = Layer.suspend(() => {
  const queue = new PQueue({ concurrency: 2, interval: 50, intervalCap: 3 })
  const limiter = new Bottleneck({ maxConcurrent: 2, minTime: 10 })
  const mutex = new Mutex()
  let count = 0
  const ask = (item: string) =>
    ky(`https://prices.invalid/${item}`, { timeout: 500, retry: { limit: 1 } }).json<number>()
  const price = (item: string) =>
    pRetry(() => limiter.schedule(() => ask(item)), { minTimeout: 20, randomize: true })
  return Quote.toLayer((item) =>
    Effect.promise(async () => {
      const prices = await queue.addAll([() => price(item), () => price(item)])
      const number = await mutex.runExclusive(async () => {
        await new Promise((resolve) => setTimeout(resolve, Math.random() * 10))
        return ++count
      })
      return `${number} ${crypto.randomUUID()} ${new Date().toISOString()} ${prices.join()}`
    })
  )
})

export const options = (seed: number): Sim.Options<string, string> => ({
  seed,
  nodes: 1,
  clients: 2,
  duration: "2 seconds",
  livenessPhase: "8 seconds",
  rounds: 3,
  faults: { resets: true, slowness: true, pauses: true },
  fetch: () =>
    Math.random() < 0.2 ? new Response("", { status: 503 }) : Response.json(Date.now()),
  node: ({ address, others }) =>
    CloudNode.layer(RpcGroup.make(Quote), { listen: address, seeds: others }).pipe(
      Layer.provide(quote)
    ),
  client: ({ call, name, nodes, untilEnd }) =>
    Client.use((client) => untilEnd(Effect.ignore(call(name, client.call(Quote, name))))).pipe(
      Effect.provide(Client.layer({ seeds: nodes }))
    )
})
