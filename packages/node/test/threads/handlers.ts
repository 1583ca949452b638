/** Threaded services that behave, and that fail in every way. Each thread imports this module. */
import { CurrentRequest, redirect, timeLeft } from "@distri/rpc/request/RequestContext"
import * as Service from "@distri/rpc/service/Service"
import * as User from "@distri/rpc/service/User"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as os from "node:os"
import { threadId } from "node:worker_threads"
import * as Threads from "../../src/Threads.ts"

export class Odd extends Schema.TaggedError<Odd>()("Odd", { number: Schema.Int }) {}
export class Halve extends Service.make("Halve", {
  payload: Schema.Int,
  success: Schema.Int,
  error: Odd
}) {}
export class Reverse extends Service.make("Reverse", {
  payload: Schema.Uint8Array,
  success: Schema.Uint8Array
}) {}
const sized = { payload: Schema.Int, success: Schema.Uint8Array }
export class Zeros extends Service.make("Zeros", sized) {}
/** As many strings of 2 MB in UTF-8 as its payload says. They share their memory. */
export class Copies extends Service.make("Copies", {
  ...sized,
  success: Schema.Array(Schema.String)
}) {}
/** One chunk with as many items of 1 MB as its payload says. */
export class Parts extends Service.make("Parts", { ...sized, stream: true }) {}
/** Counts up to its payload, and then fails if that is odd. */
export class Count extends Service.make("Count", {
  payload: Schema.Int,
  success: Schema.Int,
  error: Odd,
  stream: true
}) {}

export class Me extends User.make("Me", Schema.Struct({ id: Schema.String, since: Schema.Date })) {}
export class Tenant extends Context.Service<Tenant, { name: string }>()("Tenant") {}
export class WithTenant extends RpcMiddleware.Service<WithTenant, { provides: Tenant }>()(
  "WithTenant"
) {}
export class Describe extends Service.make("Describe", {
  success: Schema.String,
  user: Me,
  middleware: [WithTenant]
}) {}

/** Runs one of `actions`, and tells where. */
export class Act extends Service.make("Act", {
  payload: Schema.String,
  success: Schema.Struct({ threadId: Schema.Int, calls: Schema.Int, priority: Schema.Int }),
  repeat: "pure"
}) {}

const forever = (step: (index: number) => unknown) =>
  Effect.sync(() => {
    for (let index = 0; ; index++) step(index)
  })
const kept: Array<unknown> = []

const actions: Record<string, Effect.Effect<unknown, unknown, any>> = {
  nothing: Effect.void,
  log: Effect.logWarning("parsed", { pages: 3 }, Redacted.make("hunter2")).pipe(
    Effect.annotateLogs({ file: "a.pdf" }),
    Effect.withSpan("inner", { attributes: { pages: 3 } }),
    Effect.withSpan("outer")
  ),
  throw: Effect.sync(() => {
    throw new RangeError("a secret cause")
  }),
  undeclared: Effect.fail(new Odd({ number: 1 })),
  redirect: redirect("it has no model"),
  database: Context.Service("@distri/core/database/Database, which a node provides"),
  tenant: Tenant,
  wait: Effect.ensuring(
    Effect.andThen(Effect.log("started"), Effect.never),
    Effect.log("cleaned up")
  ),
  nap: Effect.andThen(Effect.log("started"), Effect.sleep(100)),
  loop: Effect.andThen(
    Effect.log("started"),
    forever(() => {})
  ),
  exit: Effect.andThen(
    Effect.log("last words"),
    Effect.sync(() => process.exit(3))
  ),
  reject: Effect.callback(() => void Promise.reject(new Error("nobody awaits this"))),
  // At V8's own limit, this one would abort the process.
  growArray: forever(() => kept.push(1.5)),
  growBuffers: forever(() => kept.push(Buffer.alloc(100_000, 1))),
  // It keeps 40 MB. Unasked, V8 would let the heap grow to several times that.
  garbage: Effect.forEach(Array.from({ length: 40 }), (_, index) =>
    Effect.delay(
      Effect.sync(() => void (kept[index % 5] = Buffer.alloc(8e6).toString("utf8"))),
      20
    )
  )
}

const act = Layer.unwrap(
  Effect.gen(function* () {
    let calls = 0
    yield* Effect.addFinalizer(() => Effect.log(`closed after ${calls} calls`))
    return Act.toLayer((name) =>
      Effect.as(actions[name] as Effect.Effect<void>, {
        threadId,
        calls: ++calls,
        priority: os.getPriority()
      })
    )
  })
)

const halve = (number: number) =>
  number % 2 === 0 ? Effect.succeed(number / 2) : Effect.fail(new Odd({ number }))

const handlers = Layer.mergeAll(
  act,
  Halve.toLayer(halve),
  Zeros.toLayer((length) => Effect.succeed(new Uint8Array(length))),
  Copies.toLayer((length) => Effect.succeed(Array(length).fill("é".repeat(1e6)))),
  Parts.toLayer((length) => Stream.fromArray(Array.from({ length }, () => new Uint8Array(1e6)))),
  Reverse.toLayer((bytes) => Effect.succeed(bytes.toReversed())),
  Count.toLayer((to) =>
    Stream.concat(Stream.range(1, to, 100), Stream.drain(Stream.fromEffect(halve(to))))
  ),
  Describe.toLayer(
    Effect.fnUntraced(function* () {
      const [{ id, since }, { name }, { idempotencyKey }] = [
        yield* Me,
        yield* Tenant,
        yield* CurrentRequest
      ]
      const minutes = Math.ceil(Duration.toMinutes(yield* timeLeft))
      return `${id} since ${since.getUTCFullYear()} of ${name}, ${idempotencyKey}, ${minutes} min`
    })
  )
)

export const services = [Act, Copies, Count, Describe, Halve, Parts, Reverse, Zeros]
const options = { threads: 1, memoryLimit: "128 MiB", resultLimit: "16 MiB" } as const
export const pools = {
  process: Threads.layer(import.meta.url, services, handlers, options),
  // A module's pools must differ in their lists.
  thread: Threads.layer(import.meta.url, services.toReversed(), handlers, {
    ...options,
    isolation: "thread"
  })
}

export const withoutHandler = Threads.layer(import.meta.url, [Act, Halve], act as never)
export const withoutModel = Threads.layer(
  import.meta.url,
  [Act],
  Layer.provide(act, Layer.effectDiscard(Effect.fail(new Error("model.bin is missing"))))
)
export const inFunction = () => Threads.layer(import.meta.url, [Halve], handlers)
