/**
 * One client of the upgrade check, a process of its own: it calls the cloud all the time, and checks each
 * answer.
 *
 * The client reports every finished call to its parent (`Called`). It runs the parent's commands (`Order`) in
 * sequence, and acknowledges each with `Done`.
 */
import { Client } from "@distri/core"
import { DistriNode } from "@distri/node"
import { Effect, Fiber, Latch, Layer, Queue, Schedule, type Scope } from "effect"
import { parseArgs } from "node:util"
import * as Functions from "./functions.ts"
import * as Language2 from "./language2.ts"
import * as Language3 from "./language3.ts"
import * as Load from "./load.ts"
import * as SecondRelease from "./secondRelease.ts"
import { cluster } from "./services.ts"
import * as Watcher from "./watcher.ts"

/**
 * - `Pause`: makes no call until `Resume`, and answers once the last one has ended.
 * - `Check`: while all clients pause, compares what is stored with what was acknowledged.
 * - `StartFunctions`, `StopFunctions`: begins or ends the calls of `functions.ts`.
 * - `older`: with `--tries`, tries writes that these nodes lack.
 */
export type Order =
  | "Pause"
  | "Check"
  | "Resume"
  | "StartFunctions"
  | "StopFunctions"
  | { readonly older: ReadonlyArray<string> }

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
    /** The highest language of the earlier release. The client makes the calls that this release has. */
    uses: { type: "string", default: "1" },
    /** The language whose writes it tries. */
    tries: { type: "string" },
    timeout: { type: "string", default: "30" }
  }
})
const { name, node: nodes } = values
const timeoutMs = Number(values.timeout) * 1000
const uses = Number(values.uses)
const ThirdRelease = uses >= 3 ? await import("./thirdRelease.ts") : undefined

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

  const language = values.tries === "2" ? Language2 : Language3
  const tried = values.tries === undefined ? undefined : yield* language.make(timeoutMs)
  const third = ThirdRelease && (yield* ThirdRelease.make(name, timeoutMs))
  const checks = [
    ...load.checks,
    ...(third?.checks ?? []),
    { kind: "check: all events", call: watcher.isComplete }
  ]
  const kinds = [
    ...load.kinds,
    ...(uses >= 2 ? yield* SecondRelease.make(name, timeoutMs) : []),
    ...(third?.kinds ?? []),
    ...(tried?.kinds ?? [])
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

  let callsFunctions = false
  let functions: Fiber.Fiber<unknown> | undefined
  const callFunctions = Effect.flatMap(Functions.makeCall(name, timeoutMs), (call) =>
    Effect.repeat(
      countedAtGate("mutation and query", () => call),
      { schedule: Schedule.spaced(20), while: () => callsFunctions }
    )
  ).pipe(Effect.scoped)

  const orders = yield* Queue.unbounded<Order>()
  process.on("message", (order: Order) => Queue.offerUnsafe(orders, order))
  process.send?.({ _tag: "Ready" })
  const obey = (order: Order): Effect.Effect<unknown, never, Client | Scope.Scope> => {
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
      case "StartFunctions":
        callsFunctions = true
        return Effect.map(Effect.forkScoped(callFunctions), (fiber) => void (functions = fiber))
      case "StopFunctions":
        callsFunctions = false
        return Fiber.await(functions!)
      default:
        return tried === undefined
          ? Effect.void
          : counted("check: new writes", tried.tryNewWrites(order.older))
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
