import { CloudNode } from "@distri/core/CloudNode"
import { zeros } from "@distri/log/storage/WriteAheadLog"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { long } from "../../../harness/tags.ts"
import { SimFile } from "../../src/disk/SimFile.ts"
import * as Sim from "../../src/Sim.ts"
import { Random } from "../../src/random/Random.ts"

long(it.effect)("[SIM20] a node with data gets a disk", () =>
  Sim.passes({
    seeds: [1],
    nodes: 1,
    clients: 0,
    duration: "4 seconds",
    livenessPhase: "1 second",
    node: ({ address }) => CloudNode.layer(RpcGroup.make(), { listen: address, data: "/data" }),
    client: () => Effect.void,
    faults: [{ kind: "restart", at: 2_000, node: "n1", downMs: 10 }]
  })
)

it("[SIM20] preallocated zeros take no memory", () => {
  const file = new SimFile("/a")
  const before = process.memoryUsage().arrayBuffers
  for (let count = 0; count < 64; count++) file.write(file.size, zeros)
  file.sync()
  assert.isBelow(process.memoryUsage().arrayBuffers - before, zeros.length)
  assert.strictEqual(file.copy().size, 64 * zeros.length)
})

it("[SIM20] preallocated zeros crash like any other zeros", () => {
  for (let seed = 1; seed <= 50; seed++) {
    const [sparse, dense] = [zeros.subarray(0, 2048), new Uint8Array(2048)].map((empty) => {
      const [file, random] = [new SimFile("/a"), new Random(seed, "test")]
      for (let step = 0; step < 8; step++) {
        if (random.chance(0.6)) file.write(file.size, empty)
        else file.write(512 * random.below(12), new Uint8Array(512).fill(step + 1))
        if (random.chance(0.2)) file.sync()
      }
      file.crash(random, 0.5)
      return [file.read(0, file.size).join(), random.next()]
    })
    assert.deepStrictEqual(sparse, dense)
  }
})
