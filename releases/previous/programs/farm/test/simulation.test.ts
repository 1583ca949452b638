import { assert, it } from "@effect/vitest"
import { Client, Storage } from "distri"
import { Sim } from "distri/simulation"
import { Effect, Layer, Random } from "effect"
import * as Api from "../src/api.ts"
import type { Graph } from "../src/graph.ts"
import { node } from "../src/node.ts"
import { ended, join, outputOf, source } from "./fixtures.ts"

const graph: Graph = [
  { name: "left", tool: "concat", inputs: ["in", "in"] },
  { name: "right", tool: "hash", inputs: ["in"] },
  { name: "both", tool: "concat", inputs: ["left", "right"] }
]

type Developer = Sim.Client<string, string>

const developer = ({ call, name, nodes, untilEnd }: Developer) =>
  Effect.gen(function* () {
    const client = yield* Client
    const as = yield* Effect.eventually(join(name))
    const submit = (text: string) =>
      Effect.flatMap(source("in", text), (file) => client.call(Api.Submit, { project: "app", graph, sources: [file] }))
    const round = Effect.gen(function* () {
      const text = `${name} ${yield* Random.nextIntBetween(0, 1000)}`
      yield* Effect.ignore(call(text, as(submit(text))))
      yield* Effect.sleep(yield* Random.nextIntBetween(200, 2000))
    })
    yield* untilEnd(round)
  }).pipe(Effect.provide(Client.layer({ seeds: nodes })))

const verify = ({ history, nodes }: Developer) =>
  Effect.gen(function* () {
    const accepted = history().filter(({ outcome }) => outcome !== undefined)
    assert.isNotEmpty(accepted)
    for (const { input: text, outcome } of accepted) {
      const as = yield* join(text.split(" ")[0]!)
      const buildId = outcome!.value
      const { log, status } = yield* as(ended(buildId))
      assert.equal(status, "succeeded", JSON.stringify(log))
      assert.lengthOf(log.filter(({ text }) => text.startsWith("done")), graph.length)
      assert.equal(yield* as(outputOf(buildId, "both")), text + text + Api.sha256(text))
    }
  }).pipe(Effect.provide(Client.layer({ seeds: nodes })))

it.effect(
  "each accepted build ends once, with the right bytes, despite crashes and partitions",
  () =>
    Sim.passes({
      seeds: [1],
      nodes: 3,
      clients: 2,
      duration: "15 seconds",
      rounds: 8,
      // The simulator gives the nodes one storage for their files. `Storage` is only for the cache, which is idle here.
      node: ({ address, others }) =>
        node({ listen: address, seeds: others, data: "/data" }).pipe(Layer.provide(Storage.layerMemory)),
      client: developer,
      verify,
      faults: Sim.faults({ crashes: true, restarts: true, partitions: true, resets: true, fromMs: 3000 }),
      check: [Sim.noStalls]
    }),
  { timeout: 0 }
)
