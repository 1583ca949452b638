/** The subscriptions of a gateway's pages: their shares of a node, and how they spread over the nodes. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as LiveGroups from "../../src/client/live/LiveGroups.ts"
import { spreader } from "../../src/client/live/LiveSpreading.ts"
import * as LiveSpread from "../../src/client/pure/LiveSpread.ts"
import * as Party from "@distri/rpc/request/Party"
import { leaderOf } from "../../../harness/network.ts"
import { long } from "../../../harness/tags.ts"
import { as, type Cloud, connect, follow, Role, scrape, settle, test } from "./liveCloud.ts"

const range = (length: number) => Array.from({ length }, (_, at) => at)

test(
  "[FA23] one user gets three quarters of a node's subscriptions",
  function* ({ client }) {
    const eves = yield* Effect.replicateEffect(as("eve")(follow(client, Role, undefined)), 10)
    const bobs = yield* as("bob")(follow(client, Role, undefined))
    yield* settle
    assert.deepEqual(eves.flat(), [...Array(6).fill("guest"), ...Array(4).fill("TooManyCalls")])
    assert.deepEqual(bobs, ["guest"])
  },
  { limits: { nodeSubscriptionsMax: 8 } }
)

test(
  "[FA23] one address gets three quarters of the memory for payloads",
  function* ({ client }) {
    const open = yield* LiveGroups.make(client)
    const kinds: Array<string> = []
    const page = open(([changed]) => kinds.push(changed!.answer.kind))
    for (const address of [...Array(8).fill("192.0.2.1"), "192.0.2.2"]) {
      const headers = { [Party.header]: Party.ofAddress(address) }
      page.subscribe({ query: "Top", payload: '"12345678"', headers }, undefined)
      yield* settle
    }
    assert.deepEqual(kinds, [...Array(6).fill("success"), "refused", "refused", "success"])
  },
  { limits: { argumentsMaxBytes: 8 * 30 } }
)

const partyFor = (identity: object) => Party.of({ user: '{"id":"ada"}' }, { identity } as never)

it("[FA23] a caller without a key names no party, and a client key only its own", () => {
  assert.deepEqual(
    [{ _tag: "Cloud" }, { _tag: "Client", name: "shop" }, { _tag: "Anonymous" }].map(partyFor),
    ["user ada", "user ada of the key shop", undefined]
  )
})

/** A gateway with 12 teams of 3 pages. Each page follows a count of all, and five of its team. */
const openPages = Effect.fnUntraced(function* (waitMs = 1000) {
  const client = yield* connect([1], 3)
  yield* Effect.sleep(waitMs)
  const open = yield* LiveGroups.make(client, { spread: true, spreader })
  const openPage = (team: number) => {
    /** The values of the count of all, and any error. */
    const seen: Array<number> = []
    const page = open<string>((changed) => {
      for (const { answer, owner } of changed)
        if (answer.kind !== "success") seen.push(NaN)
        else if (owner === "all") seen.push(Number(answer.json))
    })
    for (const id of ["all", ...range(5).map((at) => `${team}/${at}`)])
      page.subscribe({ query: "Count", payload: JSON.stringify({ id, ms: 0 }) }, id)
    return seen
  }
  return { openPage, pages: range(36).map((at) => openPage(at % 12)) }
})

const subscriptions = Effect.map(scrape("distri_live_subscriptions"), (all) =>
  all.toSorted((a, b) => a - b)
)

const runsOfTeams = ({ probe }: Pick<Cloud, "probe">) =>
  probe.runs.filter((run) => run.includes("/")).length

long(test)(
  "[FA27] pages move to a node that has come, by and by and with their team, and then stay",
  function* (cloud) {
    const { network, runsOf, set } = cloud
    const { openPage, pages } = yield* openPages()
    yield* Effect.sleep("1 second")
    yield* network.start(2, [1], { log: { tick: 200 } })
    const moved = [0]
    for (let second = 1; second <= 20; second++) {
      yield* Effect.andThen(set("all", second), Effect.sleep("1 second"))
      moved.push((yield* subscriptions)[0]!)
    }
    assert.deepEqual(yield* subscriptions, [108, 108])
    assert.isAtMost(Math.max(...moved.slice(1).map((count, at) => count - moved[at]!)), 54)
    for (const seen of pages) assert.deepEqual(seen, range(21))

    // Each team has run once more if it has moved, and runs on one node from now on, also with new pages.
    assert.equal(runsOfTeams(cloud), (12 + 6) * 5)
    range(12).forEach(openPage)
    yield* Effect.sleep("8 seconds")
    assert.equal(runsOfTeams(cloud), (12 + 6) * 5)
    const before = runsOf("count all")
    yield* Effect.andThen(set("all", 0), Effect.sleep("1 second"))
    assert.equal(runsOf("count all") - before, 2)
  },
  { tick: 200 }
)

long(test)(
  "[FA27] a node that is cut off from the others is tried with one page, and ever more rarely",
  function* (cloud) {
    const { network, nodes } = cloud
    const leader = yield* leaderOf(nodes)
    const { port } = nodes.find((node) => node !== leader && node.port !== 1)!
    yield* Effect.sleep("5 seconds")
    // Before the client knows any node, so that `Placement` chooses the first.
    const { pages } = yield* openPages(/* waitMs */ 0)
    yield* Effect.sleep("80 seconds")
    assert.isAtLeast((yield* subscriptions)[0]!, 36)
    yield* network.block((from, to) => from === port || to === port)
    yield* Effect.sleep("60 seconds")
    const before = runsOfTeams(cloud)
    yield* Effect.sleep("200 seconds")
    assert.isAtMost(runsOfTeams(cloud) - before, 2 * 5)
    for (const seen of pages) assert.deepEqual(seen, [0])
  },
  { ports: [1, 2, 3], tick: 200 }
)

const pageOf = (user: unknown) => ({ topics: ["news"], works: [`news ${user}`] })

it("[FA27] pages that share all their work stay together, however many they are", () => {
  assert.isEmpty(
    LiveSpread.choose(
      range(1000).map(() => pageOf("")),
      500
    )
  )
  assert.lengthOf(LiveSpread.choose(range(1000).map(pageOf), 500).flat(), 500)
})
