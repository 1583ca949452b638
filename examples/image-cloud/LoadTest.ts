/**
 * Runs many clients against a cloud at once, each with connections of its own.
 *
 * Only a few clients connect at a time. With thousands of simultaneous handshakes, the test would measure
 * this process instead of the cloud.
 */
import { type Address, Client } from "distri"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import * as Nodes from "./Nodes.ts"
import { Screen } from "./Screen.ts"
import { Tally } from "./Tally.ts"

export interface Load<R> {
  /** What the clients do, for the progress line: `encrypt`. */
  readonly title: string
  readonly clients: number
  readonly tasksEach: number
  /** Runs one client, which records its tasks in `tally`. */
  readonly client: (tally: Tally, client: number) => Effect.Effect<void, never, R>
}

export interface Outcome {
  readonly tally: Tally
  readonly seconds: number
  /** What the nodes did meanwhile. */
  readonly work: Nodes.Work
}

/** The most clients that connect at the same time. */
const connectingMax = 64

/** Waits until the client knows a node. After a timeout, the client's first task reports the error. */
const connected = Effect.flatMap(Client, ({ nodes }) =>
  nodes.pipe(
    Stream.filter((views) => views.size > 0),
    Stream.runHead,
    Effect.timeoutOption("10 seconds")
  )
)

/** Runs the load on the cloud at `seeds`. Never fails because a task did. */
export const run = Effect.fnUntraced(function* <R>(
  load: Load<R | Client>,
  seeds: ReadonlyArray<Address.Address>
) {
  const screen = yield* Screen
  const tally = new Tally(load.clients * load.tasksEach)
  let running = 0
  const line = () =>
    `${load.title}: ${tally.ended} of ${tally.tasks} tasks, ${tally.ended - tally.done} failed, ${running} clients`

  const connectPermits = yield* Semaphore.make(connectingMax)
  const connect = connectPermits.withPermit(
    Effect.tap(Layer.build(Client.layer({ seeds })), (context) =>
      Effect.provide(connected, context)
    )
  )
  const client = (index: number) =>
    Effect.gen(function* () {
      const context = yield* connect
      running++
      yield* Effect.provide(load.client(tally, index), context)
    }).pipe(Effect.scoped, Effect.ensuring(Effect.sync(() => running--)))
  const before = yield* Nodes.reports(seeds)
  const start = yield* Clock.monotonicTimeNanos
  yield* screen.progress(
    line,
    Effect.forEach(Array.from({ length: load.clients }).keys(), client, {
      concurrency: "unbounded",
      discard: true
    })
  )
  const seconds = Number((yield* Clock.monotonicTimeNanos) - start) / 1e9
  const work = Nodes.workSince(before, yield* Nodes.reports(seeds))
  return { tally, seconds, work } satisfies Outcome as Outcome
})
