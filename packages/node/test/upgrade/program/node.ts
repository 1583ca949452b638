/**
 * One node of the upgrade check, a process of its own.
 *
 * Once ready, the node sends its parent its Stats and the cloud's language five times a second, and the ticket of each `Book` that
 * ran. It stops on SIGTERM, or when its parent exits.
 */
import { CloudNode, Collection, CurrentRequest, Database, redirect } from "@distri/core"
import { DistriNode } from "@distri/node"
import { Effect, Layer, Option, Schedule } from "effect"
import { parseArgs } from "node:util"
import { makeServed } from "./functions.ts"
import {
  advice,
  Book,
  cluster,
  Counters,
  Divide,
  DivisionByZero,
  Marks,
  Notes,
  Reverse,
  Services,
  Turn,
  Visit
} from "./services.ts"

const { values } = parseArgs({
  options: {
    listen: { type: "string", default: "127.0.0.1:0" },
    seed: { type: "string", multiple: true, default: [] },
    data: { type: "string" },
    postgres: { type: "string" },
    language: { type: "string" },
    /** The highest language of the earlier release. The node serves what this release has. */
    uses: { type: "string", default: "1" }
  }
})

const Handlers = Layer.mergeAll(
  Turn.toLayer((parcel) =>
    Effect.succeed({
      ...parcel,
      text: parcel.text.split("").toReversed().join(""),
      numbers: parcel.numbers.toReversed()
    })
  ),
  Reverse.toLayer((bytes) => Effect.succeed(bytes.toReversed())),
  Divide.toLayer(({ dividend, divisor }) =>
    divisor === 0
      ? Effect.fail(new DivisionByZero({ dividend, advice }))
      : Effect.succeed(dividend / divisor)
  ),
  Book.toLayer((ticket) =>
    // Long enough for a node to be told to stop meanwhile.
    Effect.as(
      Effect.delay(
        Effect.sync(() => process.send?.({ _tag: "Booked", ticket })),
        "20 millis"
      ),
      ticket
    )
  ),
  Visit.toLayer((page) =>
    Effect.gen(function* () {
      const { documents } = Option.getOrThrow(yield* Effect.serviceOption(Database))
      const { idempotencyKey } = yield* CurrentRequest
      const counters = Collection.over(documents, Counters)
      yield* counters.update(
        page,
        { inc: { count: 1 } },
        { upsert: true, ...(idempotencyKey !== undefined && { idempotencyKey }) }
      )
      return Option.getOrThrow(yield* counters.get(page)).document.count
      // Another node may serve it, and the key makes it take effect once.
    }).pipe(Effect.catch(({ message }) => redirect(message, { started: true })))
  )
)

const functions = makeServed()
const third = Number(values.uses) >= 3 ? (await import("./thirdRelease.ts")).served : undefined

/** In an installed release, and in the checkout, where this package does not depend on it. */
const [installed, inCheckout] = ["@distri/postgres", "../../../../postgres/src/index.ts"]
const postgres = values.postgres && (await import(installed).catch(() => import(inCheckout)))
const engine = postgres && postgres.PostgresEngine.layer({ url: values.postgres })

const Node = CloudNode.layer(Services.add(...functions.services, ...(third?.services ?? [])), {
  listen: values.listen,
  seeds: values.seed,
  cluster,
  data: values.data,
  ...(engine && { engine }),
  ...(values.language !== undefined && { language: Number(values.language) }),
  collections: [Marks, Counters, Notes]
}).pipe(
  (node) => Layer.provideMerge(third?.consumer ?? Layer.empty, node),
  Layer.provide([Handlers, functions.handlers, third?.handlers ?? (Layer.empty as never)]),
  Layer.provide(DistriNode.layer)
)

const starterGone = Effect.callback<void>((resume) => {
  process.once("disconnect", () => resume(Effect.void))
})

Effect.gen(function* () {
  const { halted, stats } = yield* CloudNode
  // A release before 0.1.0 has no `host`.
  const { host } = yield* Database
  const tell = Effect.map(stats, (stats) =>
    process.send?.({ _tag: "Stats", stats, language: host?.current().language })
  )
  yield* Effect.forkChild(Effect.repeat(tell, Schedule.spaced("200 millis")))
  yield* Effect.raceFirst(halted, starterGone)
}).pipe(Effect.provide(Node), DistriNode.runMain)
