// @module-tag long
/** Which idempotency keys a crowded database deletes early. */
import { assert } from "@effect/vitest"
import * as Tree from "@distri/store/tree/Tree"
import { Effect, Layer, Schema } from "effect"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Backup from "@distri/features/backup/Backup"
import { Client, Load, Mutation, Service, TakeBackup } from "../../src/index.ts"
import * as GeneratedKey from "@distri/rpc/request/GeneratedKey"
import { Base, NodeServices, startClient, startNode } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"

class Pad extends Mutation.make("Pad", { payload: Schema.Int, success: Schema.String }) {}
class Relay extends Service.make("Relay", { repeat: "keyed" }) {}

const spare = { bytes: Infinity }
const Handlers = Layer.mergeAll(
  Pad.toLayer((length) => Effect.succeed("x".repeat(length))),
  Relay.toLayer(() => Effect.orDie(Effect.asVoid(Client.use(({ call }) => call(Pad, 1))))),
  Layer.succeed(NodeServices, RpcGroup.make(Pad, Relay)),
  // The database may take 1 MiB.
  Layer.succeed(Load, {
    sample: Effect.succeed({ eventLoopP99Ms: 0, heapRatio: 0 }),
    cores: 1,
    memory: { heapBytes: 16 * 2 ** 20, spare: () => spare, collect: () => {} }
  })
)

simulated.each([
  { case: "crowded", padding: 40_000, pinned: {}, language: 6 },
  { case: "not crowded", padding: 1, pinned: {}, language: 5 },
  { case: "pinned", padding: 40_000, pinned: { language: 5 }, language: 5 }
])("[DB27] chosen keys do not hold back generated ones: $case", (expected) =>
  Effect.gen(function* () {
    yield* startNode(7401, [], expected.pinned)
    const [client, busy] = [yield* startClient([7401]), yield* startClient([7401])]
    const { call, documents } = client
    const stored = Effect.map(Backup.read(client.stream(TakeBackup, {})), ({ state }) => ({
      names: Array.from(Tree.entries(state.keys), ([name]) => name),
      language: state.language
    }))
    const create = (idempotencyKey: string) =>
      documents.execute(
        { _tag: "CreateCollection", collection: idempotencyKey },
        { idempotencyKey }
      )
    for (const idempotencyKey of ["a", "b", "c", "d"])
      yield* call(Pad, expected.padding, { idempotencyKey })
    yield* call(Relay, undefined, { idempotencyKey: "chosen" })
    yield* create("chosen")
    yield* busy.call(Pad, 1)
    const lasting = (yield* stored).names

    yield* call(Pad, 1)
    yield* call(Relay, undefined)
    yield* Effect.provideService(create("derived"), GeneratedKey.Derived, "derived")
    const all = (yield* stored).names
    assert.lengthOf(all, lasting.length + 3)

    yield* Effect.sleep("5 minutes")
    yield* busy.call(Pad, 1)
    yield* Effect.sleep("6 minutes")
    assert.deepEqual((yield* stored).names, all)
    yield* Effect.sleep("150 seconds")
    assert.deepEqual(yield* stored, {
      names: expected.language === 6 ? lasting : all,
      language: expected.language
    })
  }).pipe(Effect.scoped, Effect.provide(Layer.provideMerge(Handlers, Base)))
)
