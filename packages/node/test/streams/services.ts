import { Service } from "@distri/core"
import * as Schema from "effect/Schema"

export class Failed extends Schema.TaggedError<Failed>()("Failed", { atMs: Schema.Number }) {}

/** Numbered items of about 100 bytes, each with the process that made it. */
export class Items extends Service.make("Items", {
  payload: Schema.Struct({
    from: Schema.Int,
    to: Schema.Int,
    fails: Schema.optionalKey(Schema.Boolean)
  }),
  success: Schema.Struct({ at: Schema.Int, pid: Schema.Int, text: Schema.String }),
  error: Failed,
  stream: true
}) {}

export class Swallow extends Service.make("Swallow", { payload: Service.input(Schema.Int) }) {}

/** The last item that the node has made, and when; and when its last handler ended. */
export class Seen extends Service.make("Seen", {
  success: Schema.Struct({ made: Schema.Number, madeMs: Schema.Number, endedMs: Schema.Number })
}) {}
