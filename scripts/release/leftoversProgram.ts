/**
 * Checks, with the installed release of Effect, that no work of a threaded call reaches the next call (TH4), and that
 * background work keeps its worker (TH18). Prints "passed", or what has failed.
 */
import { Client, CloudNode } from "distri"
import { DistriNode } from "distri/node"
import { Effect, Layer, Logger } from "effect"
import { RpcGroup } from "effect/rpc"
import { Act, act, leftovers } from "./leftoversHandlers.ts"

const check = Effect.gen(function* () {
  const client = yield* Client
  const call = (name: string) => client.call(Act, name, { timeout: "5 minutes" })
  const failures: Array<string> = []
  for (const name of Object.keys(leftovers)) {
    yield* Effect.catchIf(call(name), (error) => error === "failed", Effect.succeed)
    if ((yield* call("nothing")).unfinished > 0) failures.push(`${name} reaches the next call`)
  }
  if ((yield* call("background work")).worker !== (yield* call("nothing")).worker)
    failures.push("background work replaces its worker")
  console.log(failures.join("; ") || "passed")
})

const node = CloudNode.layer(RpcGroup.make(Act), {
  listen: "127.0.0.1:0",
  limits: { eventLoopMaxMs: 60_000 }
})
await CloudNode.use(({ address }) =>
  Effect.provide(check, Client.layer({ seeds: [address] }))
).pipe(
  Effect.provide(Layer.provide(node, act)),
  Effect.provide([DistriNode.layer, Logger.layer([])]),
  Effect.runPromise
)
