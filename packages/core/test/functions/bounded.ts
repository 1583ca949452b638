/** A bounded collection, and what its tests do to it. */
import { Effect, Layer, Schedule, Schema } from "effect"
import { ApplyBound } from "@distri/features/bounds/BoundServices"
import * as NodePart from "@distri/features/node/NodePart"
import { Collection } from "../../src/index.ts"
import { type Cloud } from "./mutations.ts"

export const { Int, String: _id } = Schema
export const document = Schema.Struct({ _id, monitor: Schema.String, at: Int })
export const resultsWith = (keep?: { newest: number; by: "at" | "_id"; per?: "monitor" }) =>
  Collection.make("results", { document, ...(keep && { keep }) })
export const perMonitor = (newest: number) => resultsWith({ newest, per: "monitor", by: "at" })
export const [Unbounded, Results] = [resultsWith(), perMonitor(2)]
export const bounded = { collections: [Results] }

export const resultsOf = (monitor: string, times: ReadonlyArray<number>) =>
  times.map((at) => ({ _id: `${monitor}${at}`, monitor, at }))
export const add = ({ client }: Cloud, monitor: string, ...times: ReadonlyArray<number>) =>
  client.collection(Unbounded).addAll(resultsOf(monitor, times))

export const idsIn = ({ client }: Cloud, collection = "results") =>
  Effect.map(client.documents.distinct(collection, "_id"), (ids) => ids.join())

/** Waits until the collection has shrunk to `count`, and returns its ids. */
export const shrunkTo = (cloud: Cloud, count: number, collection = "results") =>
  Effect.repeat(cloud.client.documents.count(collection), {
    until: (now) => now <= count,
    schedule: Schedule.spaced("50 millis")
  }).pipe(Effect.andThen(idsIn(cloud, collection)))

export const settled = (cloud: Cloud) => Effect.delay(idsIn(cloud), "5 seconds")

export const apply = ({ client }: Cloud, isDryRun = false) =>
  client.call(ApplyBound, { collection: "results", force: false, isDryRun })

export const deploy = (cloud: Cloud, definition: Collection.Any, nodes = cloud.nodes) =>
  Effect.forEach(nodes, ({ port, stop }) =>
    Effect.andThen(stop, cloud.start(port, { collections: [definition] }))
  )

/** Restarts a follower, and returns one of its services. */
export const exposed = Effect.fnUntraced(function* (
  cloud: Cloud,
  service: any,
  options: Parameters<Cloud["start"]>[1] = bounded
) {
  const { port, stop } = cloud.nodes.find((node) => node !== cloud.leader)!
  let own: any
  const expose = Layer.effectDiscard(service.useSync((it: unknown) => (own = it)))
  yield* stop
  yield* Effect.provide(
    cloud.start(port, options),
    NodePart.layer("expose", { handlers: expose as never })
  )
  return own
})
