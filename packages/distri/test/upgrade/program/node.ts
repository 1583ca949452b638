/**
 * One node of the upgrade check, a process of its own.
 *
 * Once ready, the node sends its parent its Stats and the cloud's language five times a second, and the ticket of each `Book` that
 * ran. It stops on SIGTERM, or when its parent exits.
 */
import { CloudNode, Collection, CurrentRequest, Database, redirect } from "@distri/core"
import { DistriNode } from "@distri/node"
import { PostgresEngine } from "@distri/postgres"
import { Effect, Layer, Option, Schedule } from "effect"
import { parseArgs } from "node:util"
import * as Functions from "./functions.ts"
import * as Payments from "./payments.ts"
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
import * as Work from "./work.ts"

const { values } = parseArgs({
  options: {
    listen: { type: "string", default: "127.0.0.1:0" },
    seed: { type: "string", multiple: true, default: [] },
    data: { type: "string" },
    postgres: { type: "string" }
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

const [functions, payments, work] = [Functions.served, Payments.served, Work.served]

const cloudNode = CloudNode.layer(
  Services.add(...functions.services, ...payments.services, ...work.services),
  {
    listen: values.listen,
    seeds: values.seed,
    cluster,
    data: values.data,
    ...(values.postgres && { engine: PostgresEngine.layer({ url: values.postgres }) }),
    collections: [Marks, Counters, Notes, ...work.collections]
  }
)

const Node = Layer.merge(payments.consumer, work.workers).pipe(
  Layer.provideMerge(cloudNode),
  Layer.provide([Handlers, functions.handlers, payments.handlers, work.handlers]),
  Layer.provide(DistriNode.layer)
)

const starterGone = Effect.callback<void>((resume) => {
  process.once("disconnect", () => resume(Effect.void))
})

Effect.gen(function* () {
  const { halted, stats } = yield* CloudNode
  const { host } = yield* Database
  const tell = Effect.map(stats, (stats) =>
    process.send?.({ _tag: "Stats", stats, language: host?.current().language })
  )
  yield* Effect.forkChild(Effect.repeat(tell, Schedule.spaced("200 millis")))
  yield* Effect.raceFirst(halted, starterGone)
}).pipe(Effect.provide(Node), DistriNode.runMain)
