/**
 * Publishes events on three nodes with disks, under all faults that lose no disk.
 *
 * Each mutation also appends its events to a list, which so has the order of the commits. Each consumer appends what it
 * gets to a list of its own. In the end all lists must be equal: an event that is lost, out of order or written twice
 * shows as a difference.
 */
import { Client, CloudNode, Collection, Database, db, Mutation, Topic } from "@distri/core"
import { ListConsumers } from "@distri/features/topics/ConsumerServices"
import { consumers as collection } from "@distri/features/topics/storage"
import type { Disk } from "@distri/log/storage/Disk"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import assert from "node:assert/strict"
import { epochMs } from "../../src/kernel/simClock.ts"
import * as Sim from "../../src/Sim.ts"

const Names = Schema.Array(Schema.String)

class Lists extends Collection.make("lists", {
  document: Schema.Struct({ _id: Schema.String, names: Names })
}) {}
class Said extends Topic.make("Said", Schema.String) {}
class Relayed extends Topic.make("Relayed", Schema.String) {}
class Say extends Mutation.make("Say", {
  payload: Schema.Struct({ names: Names, reads: Schema.Boolean })
}) {}

const namesOf = (list: string) =>
  Effect.map(db(Lists).get(list), (found) => Option.getOrUndefined(found)?.names ?? [])
const append = (list: string, name: string) =>
  db(Lists).update(list, { push: { names: name } }, { upsert: true })

/** Those that read conflict, and so come to share a version. */
const say = Say.toLayer(function* ({ names, reads }) {
  if (reads) yield* namesOf("published")
  for (const name of names) yield* Effect.andThen(Said.publish(name), append("published", name))
})

const sometimesSlow = Effect.flatMap(Random.next, (dice) =>
  dice < 0.04 ? Effect.sleep(dice * 40_000) : Effect.void
)

/** It reads nothing, so only the guard of its position keeps it from writing twice. */
const copy = Said.consume("copy", (name) => Effect.andThen(sometimesSlow, append("copy", name)))
const last = Relayed.consume("last", (name) => append("last", name))

/** Reads, publishes, is sometimes slow, and fails on some events at first. */
const makeRelay = () => {
  const failed = new Set<string>()
  return Said.consume("relay", function* (name) {
    const names = [...(yield* namesOf("relay")), name]
    yield* db(Lists).replace({ _id: "relay", names }, { upsert: true })
    yield* Relayed.publish(name)
    yield* sometimesSlow
    if ((yield* Random.next) < 0.03 && !failed.has(name)) yield* Effect.fail(failed.add(name).size)
  })
}

/** Takes `copy` from a holder that still works, as after a pause that outlasts the lease. Faults seldom hit that. */
const thief = Layer.effectDiscard(
  Effect.gen(function* () {
    const { documents } = yield* Database
    const set = { holder: (yield* CloudNode).node }
    const steal = documents.execute({ _tag: "UpdateDocument", collection, id: "Said/copy", set })
    const pause = Effect.flatMap(Random.nextIntBetween(1000, 5000), Effect.sleep)
    yield* Effect.forkScoped(Effect.replicateEffect(Effect.andThen(pause, Effect.ignore(steal)), 4))
  })
)

/** The wall clocks of a seed: as they are; in steps, so that many commits have one time; or fast, so that events age. */
const wallClocks = [(ms: number) => ms, (ms: number) => ms - (ms % 3000), (ms: number) => ms * 2000]

const withWallClock = (seed: number) =>
  Layer.effect(
    Clock.Clock,
    Clock.clockWith((clock) => {
      const elapsed = wallClocks[seed % wallClocks.length]!
      const currentTimeMillisUnsafe = () =>
        epochMs + elapsed(Math.max(0, clock.currentTimeMillisUnsafe() - epochMs))
      const currentTimeMillis = Effect.sync(currentTimeMillisUnsafe)
      return Effect.succeed<Clock.Clock>(
        Object.assign(Object.create(clock), { currentTimeMillisUnsafe, currentTimeMillis })
      )
    })
  )

const consumers = Client.use(({ call }) => Effect.eventually(call(ListConsumers, undefined)))
const schedule = Schedule.spaced(250)

const publisher = Effect.fnUntraced(function* (
  { name, untilEnd }: Sim.Client<unknown, unknown>,
  acknowledged: Array<string>
) {
  const { call } = yield* Client
  yield* Effect.repeat(consumers, { until: ({ length }) => length === 3, schedule })
  let count = 0
  const publish = Effect.gen(function* () {
    const length = yield* Random.nextIntBetween(1, 3)
    const names = Array.from({ length }, () => `${name}-${++count}`)
    const said = call(Say, { names, reads: yield* Random.nextBoolean }, { timeout: 3000 })
    if (yield* Effect.isSuccess(said)) acknowledged.push(...names)
  })
  const pause = Effect.flatMap(Random.nextIntBetween(1, 2000), Effect.sleep)
  yield* untilEnd(Effect.andThen(Effect.replicateEffect(publish, 3, { concurrency: 3 }), pause))
})

const verify = Effect.fnUntraced(function* (acknowledged: ReadonlyArray<string>) {
  // The simulator fails a `verify` that outlasts the liveness phase.
  const statuses = yield* Effect.repeat(consumers, {
    until: (all) => all.every(({ state }) => state === "idle"),
    schedule
  })
  const lists = (yield* Client).collection(Lists)
  const read = (list: string) =>
    Effect.map(lists.get(list), (found) => Option.getOrUndefined(found)?.document.names ?? [])
  const published = yield* read("published")
  const lost = acknowledged.filter((name) => !published.includes(name))
  assert.deepEqual(lost, [], "EV1: an acknowledged mutation is lost")
  for (const list of ["copy", "relay", "last"]) {
    const got = yield* read(list)
    const at = [...published, undefined].findIndex((name, index) => name !== got[index])
    assert(
      at < 0,
      `EV2, EV3: event ${at} of ${published.length} is ${published[at]}, but "${list}" has ${got[at]}; ${JSON.stringify(statuses)}`
    )
  }
})

/** The run adds the events of each acknowledged mutation to `acknowledged`. */
export const eventsOptions = (
  seed: number,
  acknowledged: Array<string>
): Sim.Options<unknown, unknown, Disk> => {
  const relay = makeRelay()
  const consumersOf = { n1: [copy, relay], n2: [copy, relay, last], n3: [copy, last] } as const
  return {
    seed,
    nodes: 3,
    clients: 2,
    duration: "15 seconds",
    livenessPhase: "12 seconds",
    rounds: 13,
    hardware: Sim.disksThatSyncWithin(10),
    node: ({ address, name, others }) =>
      Layer.mergeAll(seed % 2 === 0 ? thief : Layer.empty, ...consumersOf[name as "n1"]).pipe(
        Layer.provide(
          CloudNode.layer(RpcGroup.make(Say), {
            listen: address,
            seeds: others,
            collections: [Lists],
            data: "/data",
            log: { segmentBytes: 64 * 1024 }
          })
        ),
        Layer.provide([say, withWallClock(seed)])
      ),
    client: (client) =>
      Effect.provide(publisher(client, acknowledged), Client.layer({ seeds: client.nodes })),
    verify: ({ nodes }) => Effect.provide(verify(acknowledged), Client.layer({ seeds: nodes })),
    faults: Sim.faults({
      crashes: true,
      blackouts: true,
      partitions: true,
      resets: true,
      slowness: true,
      restarts: true,
      pauses: true
    }),
    check: [Sim.noStalls, Sim.noErrors]
  }
}
