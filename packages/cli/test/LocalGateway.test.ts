/** The gateway of `distri dev` and its address, with a small HTTP server in the place of a gateway. */
import { Address } from "@distri/core"
import type { ProcessState } from "@distri/dashboard/Supervisor"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Queue } from "effect"
import * as fs from "node:fs"
import { join } from "node:path"
import { newFolder } from "../../harness/newFolder.ts"
import * as Forwarder from "../src/dev/forwarder.ts"
import { LocalGateway } from "../src/dev/LocalGateway.ts"
import { isGatewaysTurn } from "../src/dev/restartPolicy.ts"

it.each([
  [true, "running killed", 0, true],
  [true, "running running", 1, false],
  [true, "running starting", 0, false],
  [true, "failed running", 0, false],
  [false, "failed starting", 2, true]
])("[DA13] serving: %s, nodes: %s, %i to restart: its turn is %s", (isServing, states, n, is) => {
  const nodes = states.split(" ").map((state) => ({ state: state as ProcessState }))
  assert.strictEqual(isGatewaysTurn({ isServing }, nodes, nodes.slice(0, n)), is)
})

const server = (version: number) => `
  import { createServer } from "node:http"
  const server = createServer((_, response) => response.end("version ${version}"))
  server.listen(0, "127.0.0.1", () => process.send({ ready: "http://127.0.0.1:" + server.address().port }))`

it.live("[DA13] the old gateway serves until a new one listens, and a request waits for one", () =>
  Effect.gen(function* () {
    const main = join(yield* newFolder, "main.mjs")
    const lines = yield* Queue.unbounded<string>()
    const log = (_: string, line: string) => void Queue.offerUnsafe(lines, line)
    const gateway = new LocalGateway({ main, env: {}, log, scope: yield* Effect.scope })
    yield* Effect.addFinalizer(() => gateway.stop(0))
    const listen = Address.Address.make("127.0.0.1:0")
    const address = yield* Forwarder.listen(listen, () => gateway.url ?? gateway.problem)
    const get = Effect.promise(async () => {
      const response = await fetch(`http://${address}`, { headers: { connection: "close" } })
      return `${response.status} ${await response.text()}`
    })
    const printed = (text: string) =>
      Effect.repeat(Queue.take(lines), { until: (line) => line.includes(text) })
    const start = (code: string) => (fs.writeFileSync(main, code), gateway.restart)

    const early = yield* Effect.forkChild(get)
    yield* start("undeclared")
    assert.match(yield* Fiber.join(early), /^503 [^]*undeclared is not defined/)
    yield* start(server(1))
    assert.strictEqual(yield* get, "200 version 1")
    yield* printed("is running")
    assert.isTrue(gateway.isCurrent())
    yield* start("undeclared")
    assert.isFalse(gateway.isCurrent())
    assert.include(yield* printed("the gateway exited"), "the previous gateway serves")
    assert.isFalse(gateway.isCurrent())
    assert.deepStrictEqual([yield* get, gateway.isOutdated()], ["200 version 1", false])
    yield* start(server(2))
    const [pid] = /\d+/.exec(yield* printed("is running"))!
    assert.strictEqual(yield* get, "200 version 2")

    process.kill(Number(pid), "SIGKILL")
    yield* printed("SIGKILL")
    assert.isTrue(gateway.isOutdated())
  }).pipe(Effect.scoped)
)
