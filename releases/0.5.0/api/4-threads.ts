/** By default, a thread has its own process, whose death the node survives. */
import { Client, CloudNode } from "distri"
import { App } from "distri/app"
import { Effect } from "effect"
import * as assert from "node:assert/strict"
import { fails, has, listen, patiently, run } from "./support.ts"
import { Crash, InProcess, inProcess, InThread, inThread, Zeros } from "./workers.ts"

const app = App.make({
  api: [InThread, InProcess, Crash, Zeros],
  collections: [],
  handlers: [inThread, inProcess]
})

const program = Effect.gen(function* () {
  const { call } = yield* Client
  has(yield* call(InThread, undefined, patiently), { pid: process.pid, isMainThread: false })
  assert.notEqual((yield* call(InProcess, undefined, patiently)).pid, process.pid)
  yield* fails("ServiceFailed", call(Crash, undefined, patiently))
  has((yield* call(Zeros, 1000, patiently)).length, 1000)
  yield* fails("ServiceFailed", call(Zeros, 2 * 1024 * 1024, patiently))
})

await run(
  CloudNode.use(({ address }) => Effect.provide(program, Client.layer({ seeds: [address] }))).pipe(
    Effect.provide(app.node({ listen }))
  )
)
console.log("ok threads: both kinds of isolation, a killed worker, and the result limit")
