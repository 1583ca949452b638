/** Two threaded services, one for each kind of isolation. Each worker imports this module. */
import { Service } from "distri"
import { Threads } from "distri/node"
import { Effect, Layer, Schema } from "effect"
import { isMainThread } from "node:worker_threads"

const Place = Schema.Struct({ pid: Schema.Int, isMainThread: Schema.Boolean })

export class InThread extends Service.make("InThread", { success: Place }) {}
export class InProcess extends Service.make("InProcess", { success: Place }) {}
export class Crash extends Service.make("Crash", {}) {}
export class Zeros extends Service.make("Zeros", {
  payload: Schema.Int,
  success: Schema.Uint8Array
}) {}

const place = () => Effect.succeed({ pid: process.pid, isMainThread })

export const inThread = Threads.layer(import.meta.url, [InThread], InThread.toLayer(place), {
  threads: 1,
  isolation: "thread"
})

const handlers = Layer.mergeAll(
  InProcess.toLayer(place),
  Crash.toLayer(() =>
    Effect.flatMap(
      Effect.sync(() => process.kill(process.pid, "SIGKILL")),
      () => Effect.never
    )
  ),
  Zeros.toLayer((length) => Effect.succeed(new Uint8Array(length)))
)

export const inProcess = Threads.layer(import.meta.url, [InProcess, Crash, Zeros], handlers, {
  threads: 1,
  resultLimit: "1 MiB"
})
