/**
 * One client of the upgrade check, a process of its own: it calls the cloud all the time, and checks each
 * answer.
 *
 * The client reports every finished call to its parent (`Called`). It runs the parent's commands (`Order`) in
 * sequence, and acknowledges each with `Done`.
 */
import { Client } from "@distri/core"
import { DistriNode } from "@distri/node"
import { Effect, Latch, Layer, Queue, Schedule } from "effect"
import { parseArgs } from "node:util"
import * as Collections from "./collections.ts"
import * as Functions from "./functions.ts"
import * as Load from "./load.ts"
import * as Payments from "./payments.ts"
import { cluster } from "./services.ts"
import * as Watcher from "./watcher.ts"
import * as Work from "./work.ts"

/**
 * - `Pause`: makes no call until `Resume`, and answers once the last one has ended.
 * - `Check`: while all clients pause, compares what is stored with what was acknowledged.
 */
export type Order = "Pause" | "Check" | "Resume"

export interface Called {
  readonly _tag: "Called"
  /** What kind of call, as in the table. */
  readonly kind: string
  readonly ms: number
  /** Why it failed, or why its answer is wrong. None: it was answered well. */
  readonly failure?: string | undefined
}

const { values } = parseArgs({
  options: {
    name: { type: "string", default: "" },
    node: { type: "string", multiple: true, default: [] },
    timeout: { type: "string", default: "30" }
  }
})
const { name, node: nodes } = values
const timeoutMs = Number(values.timeout) * 1000

const told = (kind: string, ms: number, failure?: string) =>
  void process.send?.({ _tag: "Called", kind, ms, failure } satisfies Called)

/** Makes the call, and reports its outcome to the parent. Never fails. */
const counted = <A>(kind: string, call: Effect.Effect<A, Load.Failure>) =>
  Effect.suspend(() => {
    const startMs = performance.now()
    const end = (failure?: string) => told(kind, performance.now() - startMs, failure)
    return call.pipe(
      Effect.match({
        onSuccess: () => end(),
        onFailure: ({ _tag, message }) => end(`${_tag}: ${message}`)
      }),
      Effect.catchDefect((defect) => Effect.sync(() => end(`defect: ${String(defect)}`)))
    )
  })

const program = Effect.gen(function* () {
  const load = yield* Load.make({ name, nodes, timeoutMs })
  yield* counted("create collections", load.create)
  const watcher = yield* Watcher.make(
    (ms, failure) => told("event of a watch", ms, failure),
    timeoutMs
  )

  const parts = [
    load,
    yield* Collections.make(name, timeoutMs),
    yield* Functions.make(name, timeoutMs),
    yield* Payments.make(name, timeoutMs),
    yield* Work.make(name, timeoutMs)
  ]
  const kinds = parts.flatMap((part) => part.kinds)
  const checks = [
    ...parts.flatMap((part): ReadonlyArray<Load.Check> => part.checks),
    { kind: "check: all events", call: watcher.isComplete }
  ]

  const gate = yield* Latch.make(true)
  let underWay = 0
  const countedAtGate = (kind: string, call: () => Effect.Effect<unknown, Load.Failure>) =>
    Effect.andThen(gate.await, () => {
      underWay++
      return Effect.ensuring(
        counted(kind, call()),
        Effect.sync(() => underWay--)
      )
    })
  yield* Effect.forEach(kinds, ({ call, everyMs, kind }) => {
    let number = 0
    const next = countedAtGate(kind, () => call(number++))
    return Effect.forkScoped(Effect.repeat(next, Schedule.spaced(everyMs)))
  })

  const orders = yield* Queue.unbounded<Order>()
  process.on("message", (order: Order) => Queue.offerUnsafe(orders, order))
  process.send?.({ _tag: "Ready" })
  const obey = (order: Order): Effect.Effect<unknown> => {
    switch (order) {
      case "Pause":
        return Effect.andThen(
          gate.close,
          Effect.repeat(Effect.sleep("20 millis"), { while: () => underWay > 0 })
        )
      case "Check":
        return Effect.forEach(checks, ({ call, kind }) => counted(kind, call))
      case "Resume":
        return gate.open
    }
  }
  yield* Queue.take(orders).pipe(
    Effect.flatMap(obey),
    Effect.andThen(Effect.sync(() => process.send?.({ _tag: "Done" }))),
    Effect.forever
  )
})

const starterGone = Effect.callback<void>((resume) => {
  process.once("disconnect", () => resume(Effect.void))
})

Effect.raceFirst(Effect.scoped(program), starterGone).pipe(
  Effect.provide(
    Client.layer({ seeds: nodes, cluster }).pipe(Layer.provideMerge(DistriNode.layer))
  ),
  DistriNode.runMain
)
