/** Three people chat on three nodes with disks, under crashes, partitions and pauses. */
import { Client } from "distri"
import { Sim } from "distri/simulation"
import { Effect, Exit, Layer, Random, Scope } from "effect"
import assert from "node:assert/strict"
import { Census, Feed, Join, Leave, Me, MyRooms, Post, Rename, Type } from "../api.ts"
import { app } from "../app.ts"
import * as Model from "./model.ts"
import type { Observations } from "./Observations.ts"
import { makeScreen } from "./screen.ts"

const rooms = ["red", "green"]

/** Posts with a short timeout, so that many outcomes are unknown. The key then leads to the one outcome. */
const post = Effect.fnUntraced(function* (room: string, text: string, seen: Observations) {
  const client = yield* Client
  const send = (timeout: number) =>
    client
      .call(Post, { room, text }, { idempotencyKey: text, timeout })
      .pipe(Effect.catchTag("NotInRoom", () => Effect.undefined))
  const untilKnown = Effect.eventually(Effect.tapError(send(10_000), () => Effect.sleep(200)))
  const number = yield* send(yield* Random.nextIntBetween(5, 4000)).pipe(
    Effect.catch(() => {
      seen.retries += 1
      return untilKnown
    })
  )
  seen.posts.set(text, number)
  if ((yield* Random.next) < 0.2) assert.equal(yield* untilKnown, number, `${text}, repeated`)
})

const person = Effect.fnUntraced(function* (
  { name, untilEnd }: Sim.Client<unknown, unknown>,
  seen: Observations
) {
  const client = yield* Client
  const screen = yield* makeScreen(name, seen)
  const showFeed = (room: string) => screen.show(Feed, { room }, Model.feed(name, room))
  yield* screen.show(MyRooms, undefined, Model.myRooms(name))
  yield* Effect.forEach(rooms, showFeed)
  // One id in two roles must not share a result.
  for (const isModerator of [true, false])
    yield* screen
      .show(Census, undefined, Model.census(isModerator))
      .pipe(Effect.provideService(Me, { id: name, isModerator }))

  let tab = yield* Scope.make()
  const switchTab = Effect.fnUntraced(function* (room: string) {
    const previous = tab
    tab = yield* Scope.make()
    yield* Scope.provide(showFeed(room), tab)
    yield* Scope.close(previous, Exit.void)
  })
  let count = 0
  const act = Effect.gen(function* () {
    yield* Effect.sleep(yield* Random.nextIntBetween(10, 300))
    const room = rooms[yield* Random.nextIntBetween(0, 1)]!
    const dice = yield* Random.next
    if (dice < 0.55) return yield* post(room, `${name}-${++count}`, seen)
    if (dice < 0.7) return yield* Effect.ignore(client.call(Join, { room }))
    if (dice < 0.74) return yield* Effect.ignore(client.call(Leave, { room }))
    if (dice < 0.84) return yield* Effect.ignore(client.call(Type, { room }))
    if (dice >= 0.95) return yield* switchTab(room)
    return yield* Effect.ignore(client.call(Rename, `name-${yield* Random.nextIntBetween(0, 4)}`))
  })
  yield* untilEnd(Effect.all([act, act], { concurrency: 2 }))
  yield* Effect.sleep("12 seconds")
  screen.assertCurrent()
})

/** `seen` must be new for each run. */
export const options = (seed: number, seen: Observations): Sim.Options<unknown, unknown, any> => ({
  seed,
  nodes: 3,
  clients: 3,
  duration: "10 seconds",
  livenessPhase: "10 seconds",
  rounds: 50,
  node: ({ address, others }) =>
    Layer.provideMerge(seen.layer, app.node({ listen: address, seeds: others, data: "/data" })),
  client: (client) =>
    person(client, seen).pipe(
      Effect.provideService(Me, { id: client.name }),
      Effect.provide(Client.layer({ seeds: client.nodes }))
    ),
  verify: () => Effect.sync(() => seen.assertPostedOnce()),
  faults: Sim.faults({
    crashes: true,
    partitions: true,
    resets: true,
    slowness: true,
    restarts: true,
    pauses: true
  }),
  check: [Sim.noStalls, Sim.noErrors, { rule: "Live", problem: () => seen.problems[0] }]
})
