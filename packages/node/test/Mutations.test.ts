/** Mutations on three processes with a key and data folders, whose leader is killed again and again. */
import { Client } from "@distri/core/client/Client"
import { StatsService } from "@distri/core/cloud/PublicServices"
import type { Address } from "@distri/core/transport/Address"
import { assert, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import * as crypto from "node:crypto"
import * as fs from "node:fs"
import * as os from "node:os"
import * as path from "node:path"
import * as DistriNode from "../src/DistriNode.ts"
import { Counters, Draw, Draws } from "./mutations/api.ts"
import * as ProgramProcess from "./ProgramProcess.ts"
import * as FreePorts from "./torture/FreePorts.ts"

const calls = Array.from({ length: 10_000 }, (_, call) => call)
/** Each caller rests between two calls, so that they span several kills on a fast machine too. */
const callers = { concurrency: 64 }
const rest = "160 millis"

const startCloud = Effect.gen(function* () {
  const folder = yield* Effect.acquireRelease(
    Effect.sync(() => fs.mkdtempSync(path.join(os.tmpdir(), "distri-"))),
    (made) => Effect.sync(() => fs.rmSync(made, { recursive: true }))
  )
  const key = path.join(folder, "key")
  fs.writeFileSync(key, crypto.randomBytes(32).toString("base64"), { mode: 0o600 })
  const seeds = yield* FreePorts.find(3)
  const processes = new Map<Address, ProgramProcess.ProgramProcess>()
  const start = Effect.fnUntraced(function* (address: Address) {
    const environment = {
      DISTRI_KEY: key,
      DISTRI_NODES: seeds.join(),
      DISTRI_SELF: address,
      DISTRI_DATA: path.join(folder, `${seeds.indexOf(address)}`)
    }
    const file = path.join(import.meta.dirname, "mutations", "node.ts")
    const started = yield* ProgramProcess.start({ file, args: [], environment })
    processes.set(address, started)
    yield* Effect.raceFirst(started.ready, Effect.flatMap(started.ended, Effect.die))
  })
  yield* Effect.forEach(seeds, start, { concurrency: "unbounded" })
  const clientLayer = Layer.provide(Client.layer({ seeds, warm: 3 }), DistriNode.layerKey(key))
  const client = Context.get(yield* Layer.build(clientLayer), Client)

  const leads = (node: Address) =>
    Effect.match(client.call(StatsService, undefined, { node, timeout: "1 second" }), {
      onSuccess: ({ role }) => role === "leader",
      onFailure: () => false
    })
  const restartLeader = Effect.gen(function* () {
    const [leader] = yield* Effect.repeat(Effect.delay(Effect.filter(seeds, leads), "20 millis"), {
      until: (found) => found.length > 0
    })
    const { ended, signal } = processes.get(leader!)!
    yield* Effect.andThen(signal("SIGKILL"), ended)
    yield* start(leader!)
  })
  return { client, restartLeader }
})

it.live(
  "[FN1] [FN5] 10,000 mutations apply once, and retries get the first result, while the leader is killed every 5 s @long",
  () =>
    Effect.gen(function* () {
      const { client, restartLeader } = yield* startCloud
      const draw = (call: number) =>
        client.call(Draw, call, { idempotencyKey: `${call}`, timeout: "2 minutes" })
      let kills = 0
      const kill = Effect.andThen(
        Effect.sync(() => (kills += 1)),
        restartLeader
      )
      const killEvery5s = Effect.all([kill, Effect.sleep("5 seconds")], { concurrency: 2 }).pipe(
        Effect.forever,
        Effect.delay("2 seconds")
      )
      const killing = yield* Effect.forkChild(killEvery5s)
      const first = yield* Effect.forEach(calls, (call) => Effect.delay(draw(call), rest), callers)
      assert.deepEqual(yield* Effect.forEach(calls, draw, callers), first)
      assert.isUndefined(killing.pollUnsafe(), "every node has restarted")
      yield* Fiber.interrupt(killing)

      const draws = yield* Stream.runCollect(client.collection(Draws).stream())
      assert.deepEqual(
        draws
          .map(({ document: { atMs, call, random } }) => ({ call, atMs, random }))
          .toSorted((a, b) => a.call - b.call),
        first.map((drawn, call) => ({ call, ...drawn }))
      )
      assert.equal(yield* client.collection(Counters).count({ count: calls.length / 50 }), 50)
      assert.isAtLeast(kills, 5)
    }).pipe(Effect.scoped),
  600_000
)
