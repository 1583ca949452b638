/** Watches and live queries of every kind, while their node is cut off from the majority, or full. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import { type FullClient, Watch } from "../../src/index.ts"
import { type Cloud, connect, Count, follow, Items, scrape, test } from "../functions/liveCloud.ts"
import { address } from "../../../harness/cloud.ts"
import { leaderOf, until } from "../../../harness/network.ts"
import { long } from "../../../harness/tags.ts"

const x = { id: "x", ms: 0 }
const three = { ports: [1, 2, 3], tick: 100 }

/** The last count of the item `x` that a watch, a live collection and a live query have each shown. */
const followAll = Effect.fnUntraced(function* (newClient: ReturnType<typeof connect>) {
  // A client for each, since one that moves would open a connection for the others.
  const [watching, listing, client] = yield* Effect.all([newClient, newClient, newClient])
  const counts = { watch: 0, live: 0 }
  const watch = Stream.runForEach(watching.collection(Items).watch(), (event) =>
    Effect.sync(() => "after" in event && (counts.watch = event.after!.count))
  )
  const live = Stream.runForEach(
    listing.collection(Items).live({}, { consistency: "local" }),
    ({ found }) => Effect.sync(() => (counts.live = found[0]?.document.count ?? 0))
  )
  const fiber = yield* Effect.forkScoped(Effect.all([watch, live], { concurrency: 2 }))
  const results = yield* follow(client, Count, x)
  return () => fiber.pollUnsafe() ?? [counts.watch, counts.live, results.at(-1)]
})

const subscribe = (client: FullClient, count: number) =>
  Effect.replicateEffect(follow(client, Count, x), count)

const followersOf = Effect.fnUntraced(function* ({ nodes }: Cloud) {
  yield* Effect.forEach(nodes, (node) => until(node, ({ voters }) => voters?.length === 3))
  const leader = yield* leaderOf(nodes)
  return nodes.filter((node) => node !== leader).map(({ port }) => port)
})

const cutOff = ({ network }: Cloud, ...ports: ReadonlyArray<number>) =>
  network.block((from, to) => ports.includes(from) || ports.includes(to))

long(test)(
  "[DB30][FN10] a client with one connection leaves a voter, and a replica, that is cut off",
  function* (cloud) {
    const [voter] = yield* followersOf(cloud)
    yield* cloud.network.start(4, [1], { log: { tick: 100 }, database: () => true })
    const shown = yield* Effect.forEach([connect([voter!]), connect([4])], followAll)
    yield* Effect.sleep("2 seconds")
    yield* cutOff(cloud, voter!, 4)
    yield* cloud.set("x", 1)
    // Each may try the other node that is cut off, which already knows that it is.
    yield* Effect.sleep("7 seconds")
    for (const each of shown) assert.deepEqual(each(), [1, 1, 1])
    yield* cutOff(cloud)
  },
  three
)

long(test)(
  "[DB30][FN10] a client finds another seed if its node has never reached the cloud",
  function* (cloud) {
    yield* cutOff(cloud, 4)
    yield* cloud.network.start(4, [1], { log: { tick: 100 }, database: () => true })
    const reader = yield* connect([4])
    yield* Effect.sleep("1 second")
    yield* reader.registerNode(address(1))
    yield* cloud.set("x", 1)
    const results = yield* follow(reader, Count, x)
    yield* Effect.sleep("7 seconds")
    assert.deepEqual(results, [1])
  }
)

long(test)(
  "[DB31] without a majority, subscriptions warn once and wait, unless they have an outageTimeout",
  function* (cloud) {
    const { client, probe, set, stored } = cloud
    yield* followersOf(cloud)
    const same = Effect.succeed(client)
    const shown = yield* Effect.all([followAll(same), followAll(same)])
    const options = { outageTimeout: "15 seconds" } as const
    const impatient = yield* Effect.forEach(
      [Stream.runDrain(stored.watch(options)), Stream.runDrain(stored.live({}, options))],
      (run) => Effect.forkScoped(Effect.flip<unknown, { readonly _tag: string }, never>(run))
    )
    yield* Effect.sleep("1 second")
    yield* cutOff(cloud, 1, 2)
    yield* Effect.sleep("15 seconds")
    for (const fiber of impatient) assert.isUndefined(fiber.pollUnsafe())
    yield* Effect.sleep("30 seconds")
    for (const fiber of impatient) assert.equal((yield* Fiber.join(fiber))._tag, "Unavailable")
    // A client of an earlier release gives up only if a poll that does not wait fails.
    yield* client.call(Watch, { collection: "items" })
    assert.sameMembers(
      probe.logs.flatMap((line) => /^the (.*) of this client stand still/.exec(line)?.[1] ?? []),
      ["watches", "live queries", "live results"]
    )
    yield* Effect.andThen(cutOff(cloud), set("x", 1))
    yield* Effect.sleep("5 seconds")
    for (const each of shown) assert.deepEqual(each(), [1, 1, 1])
  },
  three
)

test(
  "[FN16] a client leaves a node that is full, but not for one with less room",
  function* () {
    const [first, second, third] = yield* Effect.all([connect([1]), connect([1]), connect([1])])
    yield* Effect.sleep("3 seconds")
    yield* Effect.andThen(subscribe(first, 3), first.synced)
    const moved = yield* subscribe(second, 4)
    yield* Effect.sleep("2 seconds")
    assert.deepEqual(moved, [[0], [0], [0], [0]])
    const left = yield* subscribe(third, 2)
    yield* Effect.sleep("20 seconds")
    assert.sameDeepMembers(left, [[0], ["Overloaded"]])
    assert.deepEqual(yield* scrape("distri_live_subscriptions"), [4, 4])
  },
  { ports: [1, 2], limits: { nodeSubscriptionsMax: 4 } }
)

long(test)(
  "[RL23] a node that has rested alone grows to three, which go on without it",
  function* (cloud) {
    yield* Effect.andThen(cloud.set("x", 1), Effect.sleep("5 seconds"))
    const others = yield* Effect.forEach([2, 3], (port) =>
      cloud.network.start(port, [1], { log: { tick: 100 }, database: () => true })
    )
    yield* Effect.forEach(others, (node) => until(node, ({ survives }) => survives === 1))
    yield* cutOff(cloud, 1)
    const items = (yield* connect([2, 3])).collection(Items)
    yield* Effect.sleep("5 seconds")
    assert.equal((yield* items.updateAll({ count: 1 }, { inc: { count: 1 } })).matched, 1)
    yield* cutOff(cloud)
  },
  { ports: [1], tick: 100 }
)
