import { CloudNode } from "@distri/core"
import { Sim } from "@distri/simulation"
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { long } from "../../harness/tags.ts"
import { connect } from "../src/node.ts"
import { Add, Api, Counters, makeHandlers, Me, Mine } from "./support.ts"

const options = (client: (nodes: ReadonlyArray<string>) => Promise<unknown>) => ({
  seed: 1,
  nodes: 3,
  clients: 1,
  livenessPhase: "2 seconds" as const,
  node: ({ address, others }: Sim.Node) =>
    CloudNode.layer(Api, {
      listen: address,
      seeds: others,
      collections: [Counters],
      database: () => true
    }).pipe(Layer.provide(makeHandlers().layer)),
  client: ({ nodes }: Sim.Client<never, never>) => Effect.promise(() => client(nodes))
})

long(it.effect)("[SIM23] a client with promises runs under faults, the same way each time", () =>
  Effect.gen(function* () {
    const counts: Array<number> = []
    const count = async (seeds: ReadonlyArray<string>) => {
      await new Promise((resolve) => setTimeout(resolve, 100))
      await using cloud = await connect({ seeds })
      const ada = cloud.as(Me, { id: "ada" })
      for (let round = 0; round < 5; round++) await ada.call(Add, { by: 1 })
      counts.push(await ada.call(Mine))
    }
    const faults = Sim.faults({ resets: true, restarts: true })
    const { violations } = yield* Sim.runTwice({ ...options(count), faults })
    assert.deepStrictEqual([violations, counts], [[], [5, 5]])
  })
)

it.effect("[SIM23] the url of a gateway is refused", () =>
  Effect.gen(function* () {
    const report = yield* Sim.run(options(() => connect({ url: "nonsense" })))
    assert.include(report.violations[0]?.detail, "give connect the seeds")
  })
)
