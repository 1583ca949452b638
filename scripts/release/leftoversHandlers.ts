/** The threaded service of `leftoversProgram.ts`. Its layer holds an interval. */
import { Service } from "distri"
import { Threads } from "distri/node"
import { Effect, Layer, Schema } from "effect"
import { randomUUID } from "node:crypto"
import { setTimeout as pause } from "node:timers/promises"

export class Act extends Service.make("Act", {
  payload: Schema.String,
  success: Schema.Struct({ worker: Schema.String, unfinished: Schema.Int }),
  error: Schema.String
}) {}

const worker = randomUUID()
let unfinished = 0
const work = async () => {
  unfinished++
  await pause(1e9)
  unfinished--
}
const parked = Effect.suspend(() => (unfinished++, Effect.never))

export const leftovers: Record<string, Effect.Effect<unknown, string>> = {
  "a promise after a failure": Effect.tryPromise({
    try: () => Promise.all([work(), Promise.reject(new Error())]),
    catch: () => "failed"
  }),
  "a promise after the handler's own timeout": Effect.timeoutOption(Effect.promise(work), 1),
  "a detached fiber": Effect.forkDetach(parked, { startImmediately: true })
}

const handler = Layer.unwrap(
  Effect.gen(function* () {
    const scope = yield* Effect.scope
    yield* Effect.sync(() => setInterval(() => {}, 10))
    const actions: typeof leftovers = {
      ...leftovers,
      "background work": Effect.forkIn(Effect.forever(Effect.sleep(10)), scope)
    }
    return Act.toLayer((name) =>
      Effect.map(actions[name] ?? Effect.void, () => ({ worker, unfinished }))
    )
  })
)

export const act = Threads.layer(import.meta.url, [Act], handler, { threads: 1 })
