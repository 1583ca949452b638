/** The threaded service of `runtimesProgram.ts`. In a bundle, this module is a second entry point. */
import { Service } from "distri"
import { Threads } from "distri/node"
import { Effect, Schema } from "effect"
import { isMainThread } from "node:worker_threads"

export class Square extends Service.make("Square", { payload: Schema.Int, success: Schema.Int }) {}

const handler = Square.toLayer((number) =>
  isMainThread ? Effect.die("Square runs on the main thread") : Effect.succeed(number * number)
)

export const square = Threads.layer(import.meta.url, [Square], handler, { threads: 1 })
