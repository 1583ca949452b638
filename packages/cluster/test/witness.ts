/** A node with one entity, whose reply shows which attempt was stored. */
import { Client, CloudNode, Collection, Database, Service } from "@distri/core"
import { Effect, Layer, References, Schedule, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc, RpcGroup } from "effect/rpc"
import { ClusterDistri } from "../src/index.ts"

const Witness = Entity.make("Witness", [
  Rpc.make("Sign", { payload: {}, primaryKey: () => "", success: Schema.String })
    .annotate(ClusterSchema.Persisted, true)
    .annotate(ClusterSchema.WithTransaction, true)
    .annotate(ClusterSchema.Uninterruptible, "client")
])

class Ask extends Service.make("Ask", { success: Schema.String, repeat: "keyed" }) {}
class Signatures extends Collection.make("signatures", {
  document: Schema.Struct({ _id: Schema.String })
}) {}

/** `work` returns the signature, which the handler both writes and replies with. */
export const layer = (listen: string, seeds: ReadonlyArray<string>, work: Effect.Effect<string>) =>
  Witness.toLayer({
    Sign: Effect.fnUntraced(function* () {
      const _id = yield* work
      const signatures = Collection.over((yield* Database).documents, Signatures)
      yield* Effect.orDie(ClusterDistri.write(signatures.operations.add({ _id })))
      return _id
    })
  }).pipe(
    Layer.provide(ClusterDistri.layer({ lease: "6 seconds", sharding: { shardsPerGroup: 3 } })),
    Layer.provide(
      CloudNode.layer(RpcGroup.make(Ask), { listen, seeds, collections: [Signatures] })
    ),
    Layer.provide(
      Ask.toLayer(() =>
        Witness.client.pipe(
          Effect.flatMap((at) => at("one").Sign({})),
          ClusterDistri.provide,
          Effect.orDie
        )
      )
    ),
    Layer.provide(Layer.succeed(References.TracerEnabled, false))
  )

/** The reply, and all signatures that were written. */
export const ask = (seeds: ReadonlyArray<string>) =>
  Effect.gen(function* () {
    const client = yield* Client
    const reply = yield* client.call(Ask, undefined)
    const { found } = yield* client.collection(Signatures).read()
    return { reply, written: found.map(({ document }) => document._id) }
  }).pipe(Effect.retry(Schedule.spaced("1 second")), Effect.provide(Client.layer({ seeds })))
