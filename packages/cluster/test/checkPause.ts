/** `pnpm check pause`: the scenario of `Pause.test.ts` on real processes. */
import { DistriNode } from "@distri/node"
import { Console, Effect, Fiber, Layer, Queue } from "effect"
import assert from "node:assert/strict"
import { once } from "node:events"
import * as FreePorts from "../../harness/FreePorts.ts"
import * as ProgramProcess from "../../harness/ProgramProcess.ts"
import * as Witness from "./witness.ts"

const help = `Stops a runner with SIGSTOP during a request, until another runner has taken the request over. Then
lets the first one finish, and checks that it stored nothing. Takes about 30 s, and has no options.

  pnpm check pause`

const report = (message: string) => Effect.sync(() => process.send!(message))

/** An attempt ends when the parent process sends its signature. */
const node = (listen: string, seeds: ReadonlyArray<string>) => {
  const work = Effect.gen(function* () {
    yield* report("started")
    const [signature] = yield* Effect.promise((signal) => once(process, "message", { signal }))
    yield* report("finished")
    return String(signature)
  })
  const Node = Layer.provide(Witness.layer(listen, seeds, work), DistriNode.layer)
  return Effect.provide(Effect.andThen(report("ready"), Effect.never), Node)
}

const check = Effect.gen(function* () {
  const seeds = yield* FreePorts.find(3)
  const [started, finished] = [yield* Queue.make<number>(), yield* Queue.make<number>()]
  const nodes = yield* Effect.forEach(seeds, (listen, index) =>
    ProgramProcess.start({
      file: import.meta.filename,
      args: [listen, ...seeds],
      onMessage: (message) =>
        message !== "ready" && Queue.offerUnsafe(message === "started" ? started : finished, index)
    })
  )
  yield* Effect.forEach(nodes, ({ ready }) => ready)
  const asking = yield* Effect.forkChild(Effect.delay(Witness.ask(seeds), "3 seconds"))

  const paused = nodes[yield* Queue.take(started)]!
  yield* paused.signal("SIGSTOP")
  yield* Console.log(`process ${paused.pid} has started the request, and gets SIGSTOP`)
  const successor = nodes[yield* Queue.take(started)]!
  yield* Console.log(`process ${successor.pid} has taken the request over`)
  yield* Effect.andThen(paused.send("paused runner"), paused.signal("SIGCONT"))
  yield* Queue.take(finished)
  yield* Console.log(`process ${paused.pid} has woken, and finished first`)
  yield* Effect.delay(successor.send("successor"), "3 seconds")

  const result = yield* Fiber.join(asking)
  yield* Console.log(JSON.stringify(result))
  assert.deepEqual(result, { reply: "successor", written: ["successor"] })
}).pipe(Effect.scoped, Effect.timeout("2 minutes"), Effect.provide(DistriNode.layer))

const [first, ...rest] = process.argv.slice(2)
if (first === undefined) DistriNode.runMain(check)
else if (process.send === undefined) DistriNode.runMain(Console.log(help))
else DistriNode.runMain(node(first, rest))
