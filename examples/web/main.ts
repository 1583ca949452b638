/** Bundles the page, and starts three nodes and a gateway. */
import { Client } from "distri"
import { Gateway } from "distri/gateway"
import { DistriNode } from "distri/node"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { Console, Context, Effect, FileSystem, Layer, Schedule } from "effect"
import { build } from "vite"
import * as FreePorts from "../database/FreePorts.ts"
import * as Processes from "../database/Processes.ts"
import * as WebGateway from "./gateway.ts"

const [listen = "127.0.0.1:8080"] = process.argv.slice(2)

const usage = `Starts three nodes and a gateway with a page. Ctrl-C stops them.

  start [ADDRESS]   where the gateway listens (127.0.0.1:8080)
  TOKEN=secret      only requests with this token may write`

/** The founder of the cloud makes the other nodes voters one by one. */
const survivesOneLoss = (seeds: ReadonlyArray<string>) =>
  Effect.flatMap(Client, ({ collectStats }) => collectStats).pipe(
    Effect.repeat({
      until: (all) =>
        [...all.values()].every((stats) => stats._tag === "Success" && stats.success.survives > 0),
      schedule: Schedule.spaced("50 millis")
    }),
    Effect.provide(Layer.provide(Client.layer({ seeds }), DistriNode.layer))
  )

const program = Effect.gen(function* () {
  const outDir = yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped()
  const root = `${import.meta.dirname}/page`
  yield* Effect.promise(() => build({ root, logLevel: "error", build: { outDir } }))

  const seeds = yield* FreePorts.find(3)
  const nodes = yield* Processes.start(seeds, Processes.ofFile(`${import.meta.dirname}/node.ts`))
  for (const { address, pid } of nodes) yield* Console.log(`node ${address}   kill -9 ${pid}`)

  yield* survivesOneLoss(seeds)
  const { url } = Context.get(yield* Layer.build(WebGateway.layer(listen, seeds, outDir)), Gateway)
  yield* Console.log(`open ${url}`)
  return yield* Effect.never
}).pipe(Effect.scoped, Effect.provide(NodeServices.layer))

DistriNode.runMain(listen.startsWith("-") ? Console.log(usage) : program)
