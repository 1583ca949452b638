/**
 * The chat under crashes and partitions. Run `node simulation.ts FROM COUNT` to try more seeds.
 *
 * Whenever a client gets a live result, all results that it holds are compared with a model of the queries at
 * that version. The model reads the documents of that state directly, and shares no code with the queries.
 */
import assert from "node:assert/strict"
import { Client, Database } from "distri"
import { Sim } from "distri/simulation"
import { type State, Tree } from "distri/store"
import { Effect, Exit, Layer, Random, Result, Scope } from "effect"
import { Feed, Join, Leave, Me, MyRooms, Post, Rename, Type } from "./api.ts"
import { app, feedLength } from "./app.ts"

const rooms = ["red", "green"]

const documentsOf = ({ collections, time }: State.State, name: string): Array<any> => {
  const collection = Tree.get(collections, name)
  return (collection === undefined ? [] : Array.from(Tree.entries(collection.documents)))
    .filter(([, { expiresMs }]) => expiresMs > time)
    .map(([, { document }]) => document)
}

const modelOfFeed = (room: string, person: string) => (state: State.State) =>
  documentsOf(state, "seats").some(({ _id }) => _id === `${room}/${person}`)
    ? documentsOf(state, "messages")
        .filter((message) => message.room === room)
        .sort((a, b) => b.number - a.number)
        .slice(0, feedLength)
        .map(({ author, number, text }) => ({
          number,
          author: documentsOf(state, "people").find(({ _id }) => _id === author).name,
          text
        }))
    : "NotInRoom"

const modelOfRooms = (person: string) => (state: State.State) =>
  documentsOf(state, "seats")
    .filter((seat) => seat.person === person)
    .map(({ room }) => ({
      room,
      messages: documentsOf(state, "rooms").find(({ _id }) => _id === room).messages,
      typing: documentsOf(state, "typists").filter((typist) => typist.room === room).length
    }))

export const totals = { posts: 0, refused: 0, retried: 0, comparisons: 0, faults: 0 }

/** The options for one seed. They hold what that run has seen, so they cannot be used twice. */
export const options = (seed: number): Sim.Options<unknown, unknown, any> => {
  const states = new Map<number, State.State>()
  let latest: State.State | undefined
  const problems: Array<string> = []
  /** What each post returned: its number, or `undefined` if it was refused. */
  const posts = new Map<string, number | undefined>()

  const recordStates = Layer.effectDiscard(
    Database.useSync(({ host }) =>
      host!.onState((state) => {
        states.set(state.index, state)
        if (state.index >= (latest?.index ?? 0)) latest = state
      })
    )
  )

  const client = ({ name, nodes, untilEnd }: Sim.Client<unknown, unknown>) =>
    Effect.gen(function* () {
      const cloud = yield* Client
      const views = new Set<{
        readonly model: (state: State.State) => unknown
        readonly current: () => Result.Result<{ value: unknown }, { _tag: string }> | undefined
      }>()
      const differenceAt = (state: State.State) => {
        for (const { current, model } of views) {
          const result = current()
          if (result === undefined) continue
          const held = Result.isSuccess(result) ? result.success.value : result.failure._tag
          // A subscription that has had no result for 30 s reports the fault, and goes on.
          if (typeof held === "string" && !["NotInRoom", "ServiceFailed"].includes(held)) continue
          totals.comparisons += 1
          const [is, should] = [JSON.stringify(held), JSON.stringify(model(state))]
          if (is !== should) return `${name} holds ${is} at ${state.index}, and not ${should}`
        }
        return undefined
      }
      let lastVersion = 0
      const onChange = (result: Result.Result<{ version: number }, unknown>) => {
        if (Result.isFailure(result)) return
        const { version } = result.success
        if (version < lastVersion) problems.push(`${name} went back to ${version}`)
        lastVersion = version
        const difference = differenceAt(states.get(version)!)
        if (difference !== undefined) problems.push(difference)
      }
      const follow = Effect.fnUntraced(function* (room: string) {
        const view = {
          model: modelOfFeed(room, name),
          ...(yield* cloud.subscribe(Feed, { room }, onChange))
        }
        views.add(view)
        yield* Effect.addFinalizer(() => Effect.sync(() => views.delete(view)))
      })
      views.add({
        model: modelOfRooms(name),
        ...(yield* cloud.subscribe(MyRooms, undefined, onChange))
      })
      yield* Effect.forEach(rooms, follow)
      let extra = yield* Scope.make()

      let count = 0
      const post = Effect.fnUntraced(function* (room: string) {
        const text = `${name}-${++count}`
        // A short timeout, so that many outcomes are unknown. The key then leads to the one outcome.
        const timeout = yield* Random.nextIntBetween(5, 4000)
        const send = (ms: number) =>
          cloud
            .call(Post, { room, text }, { idempotencyKey: text, timeout: ms })
            .pipe(Effect.catchTag("NotInRoom", () => Effect.undefined))
        const untilKnown = send(10_000).pipe(
          Effect.tapError(() => Effect.sleep(200)),
          Effect.eventually
        )
        const number = yield* Effect.catch(send(timeout), () => {
          totals.retried += 1
          return untilKnown
        })
        posts.set(text, number)
        totals[number === undefined ? "refused" : "posts"] += 1
        if ((yield* Random.next) < 0.2) assert.equal(yield* untilKnown, number, `${text}, repeated`)
      })

      const act = Effect.gen(function* () {
        yield* Effect.sleep(yield* Random.nextIntBetween(10, 300))
        const room = rooms[yield* Random.nextIntBetween(0, 1)]!
        const dice = yield* Random.next
        if (dice < 0.55) return yield* post(room)
        if (dice < 0.7) return yield* Effect.ignore(cloud.call(Join, { room }))
        if (dice < 0.74) return yield* Effect.ignore(cloud.call(Leave, { room }))
        if (dice < 0.84) return yield* Effect.ignore(cloud.call(Type, { room }))
        const wish = `name-${yield* Random.nextIntBetween(0, 4)}`
        if (dice < 0.95) return yield* Effect.ignore(cloud.call(Rename, wish))
        const previous = extra
        extra = yield* Scope.make()
        yield* Scope.provide(follow(room), extra)
        yield* Scope.close(previous, Exit.void)
      })
      yield* untilEnd(Effect.all([act, act], { concurrency: 2 }))

      // No change is missed for good: once the cloud is quiet, each result is that of the last state.
      yield* Effect.sleep("12 seconds")
      assert.ok(
        [...views].every(({ current }) => current() !== undefined),
        "a result is missing"
      )
      assert.equal(differenceAt(latest!), undefined)
    }).pipe(Effect.provideService(Me, { id: name }), Effect.provide(Client.layer({ seeds: nodes })))

  const verify = () =>
    Effect.sync(() => {
      const messages = documentsOf(latest!, "messages")
      const accepted = [...posts].filter(([, number]) => number !== undefined)
      assert.deepEqual(
        messages.map(({ number, text }) => `${text}: ${number}`).sort(),
        accepted.map(([text, number]) => `${text}: ${number}`).sort()
      )
      for (const { _id, messages: count } of documentsOf(latest!, "rooms")) {
        const numbers = messages.filter(({ room }) => room === _id).map(({ number }) => number)
        assert.deepEqual(
          numbers.sort((a, b) => a - b),
          Array.from({ length: count }, (_, at) => at + 1)
        )
      }
      for (const { _id, posts: count = 0 } of documentsOf(latest!, "people"))
        assert.equal(count, messages.filter(({ author }) => author === _id).length)
    })

  return {
    seed,
    nodes: 3,
    clients: 3,
    duration: "15 seconds",
    livenessPhase: "15 seconds",
    rounds: 50,
    hardware: Sim.disksThatSyncWithin(10),
    node: ({ address, others }) =>
      Layer.provideMerge(
        recordStates,
        app({ listen: address, seeds: others, data: "/data", log: { segmentBytes: 64 * 1024 } })
      ),
    client,
    verify,
    faults: Sim.faults({
      crashes: true,
      partitions: true,
      resets: true,
      slowness: true,
      restarts: true,
      pauses: true
    }),
    check: [Sim.noStalls, Sim.noErrors, { rule: "Live", problem: () => problems[0] }]
  }
}

if (import.meta.main) {
  const [from = 1, count = 10] = process.argv.slice(2).map(Number)
  for (let seed = from; seed < from + count; seed += 1) {
    const report = await Effect.runPromise(Sim.run(options(seed)))
    totals.faults += report.faults.length
    for (const { detail, rule } of report.violations) {
      console.log(`seed ${seed}: ${rule}: ${detail.slice(0, 1500)}`)
      process.exitCode = 1
    }
  }
  console.log(`${count} seeds from ${from}:`, totals)
}
