/**
 * Measures how the idle traffic and CPU usage grow with the number of nodes: `pnpm bench-nodes`. See
 * `--help`.
 */
import { Client } from "@distri/core/Client"
import { CloudNode } from "@distri/core/CloudNode"
import { type Connection, Transport } from "@distri/rpc/transport/Transport"
import { freePorts } from "@distri/harness/ports"
import * as DistriNode from "@distri/node/DistriNode"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as References from "effect/References"
import * as Result from "effect/Result"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { spawnSync } from "node:child_process"

const help = `Measures how the idle traffic and CPU usage grow with the number of nodes.

  pnpm bench-nodes [COUNT...]     default: 3 7 10 30 100; each takes 40 s or more

For each count, one process starts that many nodes at once, in memory, over TCP on loopback, all as seeds.
After 15 s it counts frames and processor time for 20 s. "found" is how many nodes a client then reaches
with one replica as its only seed.
`
const settleSeconds = 15
const windowSeconds = 20
const columns = [
  "nodes",
  "ready, s",
  "connections",
  "messages/s",
  "per node",
  "kB/s",
  "CPU ms/s",
  "per node",
  "found"
]

const print = (cells: ReadonlyArray<string | number>) =>
  process.stdout.write(`${cells.map((cell) => String(cell).padStart(12)).join("")}\n`)

const traffic = { connections: 0, frames: 0, bytes: 0 }

const countFrame = (bytes: number) => {
  traffic.frames++
  traffic.bytes += bytes
}

const instrumentConnection = (connection: Connection): Connection => ({
  ...connection,
  send: (head, body) =>
    Effect.map(connection.send(head, body), () => countFrame(head.length + (body?.length ?? 0))),
  offer: (head, headBytes, body, flush) => {
    const isAccepted = connection.offer?.(head, headBytes, body, flush) === true
    if (isAccepted) countFrame(headBytes + body.length)
    return isAccepted
  }
})

/** Applied only to the end that dials, so that each connection counts once. */
const countWhileOpen = Effect.acquireRelease(
  Effect.sync(() => traffic.connections++),
  () => Effect.sync(() => traffic.connections--)
)

const instrumentTransport = ({ dial, listen }: Transport["Service"]) =>
  Transport.of({
    dial: (address) => Effect.tap(Effect.map(dial(address), instrumentConnection), countWhileOpen),
    listen: (listenAddress) =>
      Effect.map(listen(listenAddress), ({ address, run }) => ({
        address,
        run: (handler) => run((connection) => handler(instrumentConnection(connection)))
      }))
  })

const countReachableNodes = (seed: string) =>
  Client.use(({ collectStats }) => Effect.delay(collectStats, "1 second")).pipe(
    Effect.map((statsByNode) => Array.from(statsByNode.values()).filter(Result.isSuccess).length),
    Effect.provide(Client.layer({ seeds: [seed] }))
  )

const measure = Effect.fnUntraced(function* (nodeCount: number) {
  const ports = yield* Effect.promise(() => freePorts(nodeCount))
  const seeds = ports.map((port) => `127.0.0.1:${port}`).toSorted()
  const start = (listen: string) => Layer.build(CloudNode.layer(RpcGroup.make(), { listen, seeds }))
  const startMs = performance.now()
  yield* Effect.forEach(seeds, start, { concurrency: "unbounded" })
  const readySeconds = (performance.now() - startMs) / 1000
  yield* Effect.sleep(settleSeconds * 1000)

  const before = { ...traffic, cpu: process.cpuUsage() }
  yield* Effect.sleep(windowSeconds * 1000)
  const { system, user } = process.cpuUsage(before.cpu)
  const cpuMsPerSecond = (system + user) / 1000 / windowSeconds
  const framesPerSecond = (traffic.frames - before.frames) / windowSeconds
  const kilobytesPerSecond = (traffic.bytes - before.bytes) / 1000 / windowSeconds
  const rates = [
    framesPerSecond,
    framesPerSecond / nodeCount,
    kilobytesPerSecond,
    cpuMsPerSecond,
    cpuMsPerSecond / nodeCount
  ]
  print([
    nodeCount,
    readySeconds.toFixed(1),
    traffic.connections,
    ...rates.map((rate) => rate.toFixed(1)),
    yield* countReachableNodes(seeds.at(-1)!)
  ])
  // Draining the nodes one after the other would take longer than the measurement.
  return process.exit()
})

const args = process.argv.slice(2)
if (args[0] === "--child") {
  await measure(Number(args[1])).pipe(
    Effect.scoped,
    Effect.updateService(Transport, instrumentTransport),
    Effect.provideService(References.MinimumLogLevel, "Error"),
    Effect.provide(DistriNode.layer),
    Effect.runPromise
  )
} else if (args.every((arg) => /^[1-9]\d*$/.test(arg))) {
  print(columns)
  for (const nodeCount of args.length > 0 ? args : ["3", "7", "10", "30", "100"]) {
    const childArgs = [...process.execArgv, import.meta.filename, "--child", nodeCount]
    if (spawnSync(process.execPath, childArgs, { stdio: "inherit" }).status !== 0) process.exit(1)
  }
} else {
  process.stdout.write(help)
  process.exitCode = args.includes("--help") ? 0 : 1
}
