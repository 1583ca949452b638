/** A threaded service. Each worker imports this module. */
import { Service } from "distri"
import { Threads } from "distri/node"
import { Effect, Schema } from "effect"

export class Negative extends Schema.TaggedError<Negative>()("Negative", { value: Schema.Int }) {}

export class Square extends Service.make("Square", {
  payload: Schema.Int,
  success: Schema.Int,
  error: Negative,
  repeat: "pure"
}) {}

/** The calls that this instance of the module has handled. */
export const handled: Array<number> = []

const handler = Square.toLayer(
  Effect.fnUntraced(function* (value) {
    handled.push(value)
    if (value < 0) return yield* new Negative({ value })
    return value * value
  })
)

export const square = Threads.layer(import.meta.url, [Square], handler, { threads: 1 })
