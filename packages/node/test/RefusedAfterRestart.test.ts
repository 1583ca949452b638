/** Refused names stay refused after nodes restart from disk. */
// @module-tag long
import { Disk } from "@distri/log/storage/Disk"
import { Allow, Refuse } from "@distri/features/admin/services/AccessServices"
import * as MemoryTransport from "@distri/rpc/transport/MemoryTransport"
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { asked, clientAs, cloudKey, keyOf } from "../../harness/callers.ts"
import { Base } from "../../harness/cloud.ts"
import { makeNetwork, until } from "../../harness/network.ts"
import { simulated } from "../../harness/simulated.ts"
import { DiskImage } from "../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../simulation/src/disk/SimDisk.ts"

const three = [7401, 7402, 7403]
const echo = { service: "Echo" }
const web = { proof: keyOf("web") }
const shop = { proof: keyOf("shop") }

const stopAll = (nodes: ReadonlyArray<{ readonly stop: Effect.Effect<void> }>) =>
  Effect.forEach(nodes, ({ stop }) => stop, { concurrency: "unbounded" })

simulated("[SE4] a name stays refused after a full restart, even on a node that starts alone", () =>
  Effect.gen(function* () {
    const { start } = yield* makeNetwork
    const begin = (port: number) =>
      start(
        port,
        three.filter((other) => other !== port),
        { data: String(port), log: { segmentBytes: 256 * 1024 }, drainTimeout: 0 }
      )
    const beginAll = (ports: ReadonlyArray<number>) =>
      Effect.forEach(ports, begin, { concurrency: "unbounded" })

    const nodes = yield* beginAll(three)
    const operator = yield* clientAs(cloudKey, three)
    yield* operator.call(Refuse, { name: "client/web" })
    const versions = yield* Effect.forEach(nodes, ({ node: { stats } }) => stats)
    const last = Math.max(...versions.map(({ version }) => version))
    for (const node of nodes) yield* until(node, ({ version }) => version >= last)
    yield* stopAll(nodes)

    const alone = yield* begin(7402)
    assert.strictEqual(yield* asked(shop, echo, 7402), "answered")
    assert.strictEqual(yield* asked(web, echo, 7402), "HelloRefused")

    const others = yield* beginAll([7401, 7403])
    for (const port of three) assert.strictEqual(yield* asked(web, echo, port), "HelloRefused")
    yield* operator.call(Allow, { name: "client/web" })
    assert.include(yield* Effect.forEach(three, (port) => asked(web, echo, port)), "answered")
    yield* stopAll([alone, ...others])
  }).pipe(
    Effect.scoped,
    Effect.provide(MemoryTransport.layerAs(cloudKey)),
    Effect.provide(Layer.merge(Base, Layer.succeed(Disk, SimDisk.make(new DiskImage()))))
  )
)
