/** Where a mutation runs: on the leader, or on any node while the leader is busy and the keys are cold. */
import { assert, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { Invitations } from "../../src/client/pure/Invitations.ts"
import { Database } from "../../src/database/node/Database.ts"
import { Spread } from "../../src/functions/pure/Spread.ts"
import { PreferredNode } from "../../src/nodes/Placement.ts"
import { NodeId } from "../../src/rpc/UpdateInfo.ts"
import { address, startClient } from "../../../harness/cloud.ts"
import type { Running } from "../../../harness/network.ts"
import { long } from "../../../harness/tags.ts"
import { type Body, bodyOf, type Cloud, items, many, Run, RunToo, test } from "./mutations.ts"

const three = { size: 3 }

const place = Database.useSync(({ host }) => (host!.isFollower!() ? "follower" : "leader"))

/** Touches a document of its own. */
function* cold() {
  yield* items.add({ count: 0 })
  return yield* place
}

function* hot() {
  const { count } = yield* items.getOrFail("tea")
  yield* items.update("tea", { set: { count: count + 1 } })
  return yield* place
}

/** A client that prefers one node, as the gateway beside it does. It starts with `warm` connections. */
const beside = Effect.fnUntraced(function* (cloud: Cloud, own: Running, warm: number) {
  const node = NodeId.make((yield* own.node.stats).node)
  const client = yield* startClient([own.port], warm).pipe(
    Effect.provideService(PreferredNode, { node, address: address(own.port) })
  )
  yield* cloud.stored.add({ _id: "tea", count: 0 })
  const run = (body: Body) => client.call(Run, cloud.payloadOf(body))
  /** Eight callers at once. Returns where the last call of each ran. */
  const crowd = (body: Body, calls: number) =>
    Effect.map(many(8, Effect.replicateEffect(run(body), calls)), (all) => [
      ...new Set(all.map((places) => places.at(-1)))
    ])
  return { client, crowd, run }
})

const besideFollower = (cloud: Cloud) => {
  const follower = cloud.nodes.find((each) => each !== cloud.leader)!
  return Effect.map(beside(cloud, follower, 3), (calls) => ({ ...calls, follower }))
}

long(test)(
  "[FN60] mutations leave a busy leader while their keys are cold",
  function* (cloud) {
    const { client, crowd, run } = yield* besideFollower(cloud)
    assert.deepEqual(yield* crowd(cold, 12), ["follower"])
    assert.equal(yield* client.call(RunToo, cloud.payloadOf(cold)), "leader")
    assert.deepEqual(yield* crowd(hot, 8), ["leader"])
    assert.equal(yield* cloud.countOf("tea"), 64)
    assert.deepEqual(yield* crowd(cold, 25), ["follower"])
    yield* Effect.sleep("1 second")
    assert.deepEqual(yield* Effect.replicateEffect(run(cold), 3), ["leader", "leader", "leader"])
  },
  three
)

long(test)(
  "[FN60] the gateway beside the leader dials followers for them",
  function* (cloud) {
    const { crowd } = yield* beside(cloud, cloud.leader, 1)
    assert.deepEqual(yield* crowd(cold, 16), ["follower"])
  },
  three
)

it("[FN60] a rare conflict does not end the invitations, and a pause does not cool a service", () => {
  const spread = new Spread()
  for (let running = 0; running < 4; running += 1) spread.began(0)
  const invitationsOf = (service: string, conflictEvery: number, nowMs: number) =>
    Array.from({ length: 200 }, (_, at) => {
      spread.began(nowMs)
      return spread.ended(
        { service, isInvited: false, isContended: at % conflictEvery === 0 },
        nowMs
      )
    })
  assert.notInclude(invitationsOf("Like", 20, 0).slice(100), false)
  assert.notInclude(invitationsOf("Pay", 4, 0), true)
  assert.notInclude(invitationsOf("Pay", 200, 60_000).slice(0, 10), true)
})

it("[FN60] an invitation lasts for a second, or until a reply has none", () => {
  const invitations = new Invitations()
  invitations.answered("Like", true, 0)
  assert.deepEqual([invitations.has("Like", 999), invitations.has("Like", 1000)], [true, false])
  invitations.answered("Like", false, 1)
  assert.isFalse(invitations.has("Like", 2))
})

test(
  "[FN61] a follower that lags waits for the caller's own writes",
  function* (cloud) {
    const { client, crowd, follower, run } = yield* besideFollower(cloud)
    yield* crowd(cold, 12)
    yield* cloud.network.block((_, to) => to === follower.port)
    yield* client.call(RunToo, cloud.payloadOf(hot))
    const seen: Array<number> = []
    const next = yield* Effect.forkChild(
      run(function* () {
        seen.push((yield* items.getOrFail("tea")).count)
        return yield* hot()
      })
    )
    yield* Effect.andThen(
      Effect.sleep(20),
      cloud.network.block(() => false)
    )
    assert.deepEqual([yield* Fiber.join(next), seen], ["follower", [1]])
  },
  three
)

long(test)(
  "[FN61] [FN1] a follower that is cut off sends its callers back, and they stay with the leader",
  function* (cloud) {
    const { crowd, follower, run } = yield* besideFollower(cloud)
    yield* crowd(cold, 12)
    yield* cloud.network.block((from, to) => from === follower.port || to === follower.port)
    const underWay = yield* Effect.forkChild(many(4, run(cold)))
    yield* Effect.sleep(600)
    const startMs = yield* Clock.currentTimeMillis
    assert.equal(yield* run(cold), "leader")
    assert.deepEqual(yield* crowd(cold, 3), ["leader"])
    assert.isBelow((yield* Clock.currentTimeMillis) - startMs, 900)
    yield* Fiber.join(underWay)
    assert.equal(yield* cloud.stored.count(), 1 + 96 + 4 + 1 + 24)
  },
  three
)

long(test)(
  "[FN1] [FN60] mutations on followers take effect once although the leader changes",
  function* (cloud) {
    const { crowd } = yield* besideFollower(cloud)
    assert.deepEqual(yield* crowd(cold, 12), ["follower"])
    const underWay = yield* Effect.forkChild(crowd(cold, 10))
    const { port } = cloud.leader
    yield* Effect.delay(
      cloud.network.block((from, to) => from === port || to === port),
      30
    )
    yield* Fiber.join(underWay)
    assert.equal(yield* cloud.stored.count(), 1 + 96 + 80)
  },
  three
)

function* blind() {
  yield* items.update("tea", { inc: { count: 1 } })
}

for (const [kind, body] of Object.entries({ read: hot, "only write": blind }))
  test(
    `[FN62] a slow mutation is not starved by those on another node that ${kind} its document`,
    function* (cloud) {
      const { client, follower } = yield* besideFollower(cloud)
      const fast = client.call(Run, cloud.payloadOf(body), { node: address(follower.port) })
      yield* Effect.forkChild(Effect.forever(Effect.delay(fast, 100)))
      const slowly = Effect.tap(Effect.gen(hot), Effect.sleep(300))
      assert.equal(yield* cloud.run(bodyOf(slowly), { timeout: "3 seconds" }), "leader")
    },
    three
  )
