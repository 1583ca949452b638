/** A service whose calls leave work behind, or open long-lived handles. Its payload is "action/ending". */
import * as Service from "@distri/rpc/service/Service"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Pool from "effect/Pool"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import { execFile } from "node:child_process"
import { pbkdf2, randomUUID } from "node:crypto"
import { once } from "node:events"
import { createServer } from "node:http"
import { type AddressInfo, connect } from "node:net"
import { promisify } from "node:util"
import * as Threads from "../../src/Threads.ts"

const definition = {
  payload: Schema.String,
  success: Schema.Struct({ worker: Schema.String, unfinished: Schema.Int }),
  error: Schema.String
}
export class Leak extends Service.make("Leak", definition) {}
export class LeakBesideHandles extends Service.make("LeakBesideHandles", definition) {}

type Action = Effect.Effect<unknown>
const worker = randomUUID()
let unfinished = 0

const leave = (start: (done: () => void) => unknown): Action =>
  Effect.sync(() => {
    unfinished++
    start(() => void unfinished--)
  })
const leaveFiber = (work: Action) =>
  leave(() => {}).pipe(
    Effect.andThen(Effect.forkDetach(Effect.scoped(Effect.map(work, () => unfinished--))))
  )
const hash = () => promisify(pbkdf2)("a", "b", 50_000, 64, "sha512")

const timeoutAfter = (ms: number, use: (timer: NodeJS.Timeout) => void = () => {}) =>
  new Promise((resolve) => use(setTimeout(resolve, ms)))

/** This work ends by itself. */
export const brief: Record<string, Action> = {
  promise: leave((end) => hash().then(end)),
  callback: leave((done) => pbkdf2("a", "b", 50_000, 64, "sha512", done)),
  timer: leave((done) => setTimeout(done, 20)),
  fiber: leaveFiber(Effect.sleep(20)),
  rootFiber: leave((done) => Effect.runFork(Effect.map(Effect.sleep(20), done)))
}

const endings: Record<string, Effect.Effect<unknown, string>> = {
  success: Effect.void,
  failure: Effect.fail("failed"),
  defect: Effect.die("died"),
  interruption: Effect.andThen(Effect.log("started"), Effect.never)
}

const serve = (actions: Record<string, Action>) => (payload: string) => {
  const [action = "", ending = "success"] = payload.split("/")
  return Effect.andThen(actions[action]!, endings[ending]!).pipe(
    Effect.map(() => ({ worker, unfinished }))
  )
}

let onLateError: (() => void) | undefined
/** Leaves an interval that runs `fail` during the action `awaitLateError`. */
const failLater = (fail: (error: Error) => unknown) =>
  Effect.sync(() =>
    setInterval(() => {
      if (onLateError === undefined) return
      setImmediate(onLateError)
      onLateError = undefined
      fail(new Error("from an earlier call"))
    }, 1)
  )

const common: Record<string, Action> = {
  ...brief,
  nothing: Effect.void,
  command: leave((done) => execFile("sleep", ["0.1"], done)),
  throwLater: failLater((error) => {
    throw error
  }),
  rejectLater: failLater((reason) => Promise.reject(reason)),
  awaitLateError: Effect.callback<void>((resume) => void (onLateError = () => resume(Effect.void))),
  parkedFiber: leaveFiber(Effect.never),
  rejection: Effect.sync(() => void hash().then(() => Promise.reject(new Error("too late")))),
  ownTimeout: Effect.timeoutOption(
    Effect.andThen(
      leave((done) => setTimeout(done, 1e9)),
      Effect.never
    ),
    1
  ),
  interval: leave(() => setInterval(() => {}, 1e9))
}

const withHandles = Effect.gen(function* () {
  const scope = yield* Effect.scope
  const server = createServer((_, reply) => reply.end()).listen(0, "127.0.0.1")
  yield* Effect.promise(() => once(server, "listening"))
  const { port } = server.address() as AddressInfo
  const socket = connect(port, "127.0.0.1")
  yield* Effect.promise(() => once(socket, "connect"))
  yield* Effect.forkScoped(Effect.forever(Effect.sleep(5)))
  setInterval(() => {}, 5)
  let exits = 0
  process.on("beforeExit", () => exits++)
  let idleTimer: NodeJS.Timeout | undefined
  const unanswered = () => {
    unfinished++
    return new Promise((resolve) => socket.once("data", resolve))
  }
  const pool = Pool.makeWithTTL({ acquire: Effect.void, min: 0, max: 1, timeToLive: "1 second" })

  return LeakBesideHandles.toLayer(
    serve({
      ...common,
      nothing: Effect.sync(() => void (unfinished += exits)),
      reply: leave((end) => once(socket, "data").then(end)),
      callbackAfterOwnTimeout: Effect.timeoutOption(
        Effect.andThen(
          leave((done) => socket.once("data", done).write("GET /")),
          Effect.never
        ),
        1
      ),
      replyAfterRace: Effect.promise(() => Promise.race([unanswered(), timeoutAfter(1)])),
      replyWithTimerAfterRace: Effect.promise(() => {
        const reply = unanswered()
        setTimeout(() => {}, 1e9)
        return Promise.race([reply, timeoutAfter(1)])
      }),
      replyAfterAbort: Effect.promise(() => {
        const controller = new AbortController()
        const [aborted, reply] = [once(controller.signal, "abort"), unanswered()]
        setTimeout(() => controller.abort(), 1)
        return Promise.race([reply, aborted])
      }),
      raceTimeout: Effect.promise(() => Promise.race([hash(), timeoutAfter(4999)])),
      clearedRaceTimeout: Effect.promise(() => {
        let timer: NodeJS.Timeout
        const timeout = timeoutAfter(4999, (started) => (timer = started))
        return Promise.race([hash(), timeout]).finally(() => clearTimeout(timer))
      }),
      lazySocket: Effect.promise(() => once(connect(port, "127.0.0.1").resume(), "connect")),
      lazyInterval: Effect.sync(() => setInterval(() => {}, 5)),
      lazyFiber: Effect.forkIn(Effect.forever(Effect.sleep(5)), scope),
      lazyPool: Effect.scoped(Effect.flatMap(Scope.provide(pool, scope), Pool.get)),
      fetch: Effect.promise(async () => (await fetch(`http://127.0.0.1:${port}`)).text()),
      idleTimer: Effect.sync(() => {
        clearTimeout(idleTimer)
        idleTimer = setTimeout(() => {}, 10_000)
      })
    })
  )
})

export const leaky = Threads.layer(import.meta.url, [Leak], Leak.toLayer(serve(common)))
export const leakyWithHandles = Threads.layer(
  import.meta.url,
  [LeakBesideHandles],
  Layer.unwrap(withHandles)
)
