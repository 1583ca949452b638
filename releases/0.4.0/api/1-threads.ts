/** `Threads.layer` and `Batch` on a real node. A worker may be a thread or a process. */
import { Batch, Client, CloudNode } from "distri"
import { App } from "distri/app"
import { Effect, Result, Stream } from "effect"
import { handled, Square, square } from "./squares.ts"
import { fails, has, listen, patiently, run } from "./support.ts"

const app = App.make({ api: [Square], collections: [], handlers: [square] })

const program = Effect.gen(function* () {
  const { call } = yield* Client
  has(yield* call(Square, 7, patiently), 49)
  yield* fails("Negative", call(Square, -1, patiently))

  has(yield* Batch.all(Square, [3, 1, 2], patiently), [9, 1, 4])
  const outcomes = yield* Stream.runCollect(Batch.stream(Square, [4, -5, 6], patiently))
  has(
    outcomes.toSorted((a, b) => a.index - b.index).map(({ result }) => Result.merge(result)),
    [16, { _tag: "Negative", value: -5 }, 36]
  )
  has(handled, [])
})

await run(
  CloudNode.use(({ address }) => Effect.provide(program, Client.layer({ seeds: [address] }))).pipe(
    Effect.provide(app.node({ listen }))
  )
)
console.log("ok threads: results, typed errors and batches, outside the main thread")
