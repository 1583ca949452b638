/** Mutations that go to any node, as those of an older client do, under any faults. `RUNS=100` tries that many seeds. */
// @module-tag long
import { Client, CloudNode, Collection, Database, db, Mutation } from "@distri/core"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as Sim from "../../src/Sim.ts"

class Counts extends Collection.make("counts", {
  document: Schema.Struct({ _id: Schema.String, count: Schema.Int })
}) {}

class Count extends Mutation.make("Count", {
  payload: Schema.String,
  success: Schema.Struct({ count: Schema.Int, onFollower: Schema.Boolean })
}) {}

const count = Count.toLayer(function* (_id) {
  const next = (Option.getOrUndefined(yield* db(Counts).get(_id))?.count ?? 0) + 1
  yield* db(Counts).replace({ _id, count: next }, { upsert: true })
  const { host } = Option.getOrThrow(yield* Effect.serviceOption(Database))
  return { count: next, onFollower: host!.isFollower!() }
})

const counters = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"]
const rounds = Array.from({ length: 30 }, (_, at) => at + 1)

/** Counts all at once, and repeats each call on some node until it has an outcome. */
const countAll = (nodes: ReadonlyArray<string>) => (round: number) =>
  Effect.forEach(
    counters,
    Effect.fnUntraced(
      function* (counter) {
        const node = (yield* Random.choice(nodes)) as never
        const options = { idempotencyKey: `${counter}${round}`, node, timeout: 1000 }
        return yield* (yield* Client).call(Count, counter, options)
      },
      Effect.delay(400),
      Effect.eventually
    ),
    { concurrency: "unbounded" }
  )

const seeds = Array.from({ length: Number(process.env["RUNS"] ?? 2) }, (_, at) => at + 1)

it.effect.each(seeds)(
  "[FN1] [FN60] mutations on any node take effect once and in order: seed %i",
  Effect.fnUntraced(function* (seed) {
    let answers: ReadonlyArray<ReadonlyArray<typeof Count.successSchema.Type>> = []
    const run = (nodes: ReadonlyArray<string>) =>
      Effect.map(Effect.forEach(rounds, countAll(nodes)), (all) => void (answers = all))
    const { violations } = yield* Sim.run({
      seed,
      nodes: 3,
      clients: 1,
      duration: "20 seconds",
      livenessPhase: "40 seconds",
      faults: Sim.faults({ partitions: true, resets: true, slowness: true, restarts: true }),
      node: ({ address, others }) =>
        CloudNode.layer(RpcGroup.make(Count), {
          listen: address,
          seeds: others,
          collections: [Counts]
        }).pipe(Layer.provide(count)),
      client: ({ nodes }) => Effect.provide(run(nodes), Client.layer({ seeds: nodes, warm: 3 }))
    })
    assert.deepStrictEqual(violations, [])
    assert.deepEqual(
      answers.map((all) => all.map((answer) => answer.count)),
      rounds.map((round) => counters.map(() => round))
    )
    assert.equal(new Set(answers.flat().map(({ onFollower }) => onFollower)).size, 2)
  })
)
