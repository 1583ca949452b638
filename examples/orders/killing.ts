/** Places orders on three processes, and kills one after the other with SIGKILL. */
import { Client } from "distri"
import { DistriNode } from "distri/node"
import { Array, Console, Duration, Effect, FileSystem, Layer } from "effect"
import { spawn } from "node:child_process"
import { randomBytes } from "node:crypto"
import { join } from "node:path"
import * as FreePorts from "../database/FreePorts.ts"
import * as Processes from "../database/Processes.ts"
import { audit, orderOf, place, stockUp, within } from "./customers.ts"

const startNodes = Effect.fnUntraced(function* (seeds: ReadonlyArray<string>, postgres?: string) {
  const schema = `orders_${randomBytes(4).toString("hex")}`
  if (postgres !== undefined) yield* Console.log(`the documents stay in the schema ${schema}`)
  const fs = yield* FileSystem.FileSystem
  const folder = yield* fs.makeTempDirectoryScoped({ prefix: "distri-orders-" })
  const args = [...process.execArgv, join(import.meta.dirname, "node.ts")]
  return yield* Processes.start(seeds, (address) => {
    const env = {
      NODE_COMPILE_CACHE: process.env["NODE_COMPILE_CACHE"] ?? join(folder, "cache"),
      DISTRI_NODES: seeds.join(),
      DISTRI_SELF: address,
      ...(postgres === undefined
        ? { DISTRI_DATA: join(folder, String(seeds.indexOf(address))) }
        : { ORDERS_POSTGRES: postgres, ORDERS_SCHEMA: schema })
    }
    return {
      spawn: () => spawn(process.execPath, args, { env }),
      onLine: (line) => line.startsWith("ready on") || process.stderr.write(`${line}\n`),
      stopSignal: "SIGKILL"
    }
  })
})

export const run = Effect.fnUntraced(function* (
  count: number,
  everySeconds: number,
  postgres?: string
) {
  const seeds = yield* FreePorts.find(3)
  yield* Console.log(`starting nodes on ${seeds.join(", ")}`)
  const nodes = yield* startNodes(seeds, postgres)
  const products = 49
  const stock = Math.ceil((0.75 * count) / products)
  let [done, kills] = [0, 0]

  const killing = Effect.gen(function* () {
    const index = kills++ % seeds.length
    yield* Console.log(`${done} of ${count} orders have ended; kill -9 ${seeds[index]}`)
    const restart = Effect.map(nodes[index]!.restart, (node) => (nodes[index] = node))
    // On a slow machine the next kill waits for this node, so that a majority keeps running.
    yield* Effect.all([restart, Effect.sleep(everySeconds * 1000)], { concurrency: 2 })
  }).pipe(Effect.forever, Effect.delay(everySeconds * 1000))

  const ordering = Effect.forEach(
    Array.makeBy(count, (number) => orderOf(number, products)),
    (order) => Effect.map(place(order), (outcome) => (done++, [order, outcome] as const)),
    { concurrency: 40 }
  )

  yield* Effect.gen(function* () {
    yield* stockUp(stock, products)
    const [time, ended] = yield* Effect.timed(Effect.raceFirst(ordering, killing))
    const seconds = Math.round(Duration.toSeconds(time))
    const totals = Object.entries(Array.groupBy(ended, ([, outcome]) => outcome))
    const summary = totals.map(([outcome, { length }]) => `${length} ${outcome}`).join(", ")
    yield* Console.log(
      `${count} orders have ended after ${seconds} s and ${kills} kills: ${summary}`
    )
    yield* Effect.retry(audit(ended, stock), within(30))
    yield* Console.log("each payment was made once, the stock adds up, and all emails were sent")
  }).pipe(Effect.provide(Layer.provide(Client.layer({ seeds }), DistriNode.layer)))
}, Effect.scoped)
