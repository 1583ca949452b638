/** What the nodes say when the leader changes. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { startClient } from "../../../harness/cloud.ts"
import { long } from "../../../harness/tags.ts"
import { makeMachines, test } from "./observed.ts"

const about = ({ lines }: { readonly lines: ReadonlyArray<string> }) =>
  lines
    .filter((line) =>
      /leads the log in term|stepped down as leader|transfers leadership/.test(line)
    )
    .join("\n")

const write = Effect.fnUntraced(function* (port: number) {
  const { execute } = (yield* startClient([port], 1)).documents
  yield* execute({ _tag: "CreateCollection", collection: "notes" })
  const add = execute({ _tag: "AddDocument", collection: "notes", document: {} })
  yield* Effect.forkScoped(
    Effect.forever(Effect.delay(Effect.forkScoped(Effect.ignore(add)), "100 millis"))
  )
})

test("[OB13] all voters say that a leader has handed over at a drain, and nothing of the first election", function* () {
  const { followers, leader } = yield* (yield* makeMachines).startThree
  for (const one of [leader, ...followers]) assert.strictEqual(about(one), "")
  yield* leader.stop
  assert.include(about(leader), "as leader: it handed over, because it is shutting down")
  for (const one of followers)
    assert.match(
      about(one),
      /^\S+ leads the log in term \d.*: \S+ handed over, because it is shutting down$/
    )
})

test("[OB13] a leader whose thread stands still says so, and the others how long they did not hear it", function* () {
  const { followers, leader } = yield* (yield* makeMachines).startThree
  // A stopped thread would read no message either. This one learns of the election, and must not forget its stop.
  yield* leader.standStill(3000)
  yield* Effect.sleep("1 second")
  assert.match(about(leader), /as leader: it sent no heartbeat, because its event loop stalled for/)
  for (const one of followers) assert.match(about(one), /was unresponsive for (9|1\d)\d\d ms$/)
})

test("[OB13] a leader that is cut off names the voters that it has lost, and they its connection", function* () {
  const { block, startThree } = yield* makeMachines
  const { followers, leader } = yield* startThree
  yield* block((from, to) => from === leader.port || to === leader.port)
  yield* Effect.sleep("3 seconds")
  const names = followers.map(({ node }) => node.node).join(", ")
  assert.include(about(leader), `it lost its majority, because ${names} did not answer`)
  for (const one of followers) assert.include(about(one), "the connection to it has broken")
  yield* block(() => false)
})

test("[OB13] a follower that loses the leader for a while reports no change", function* () {
  const { block, startThree } = yield* makeMachines
  const { followers } = yield* startThree
  const { port } = followers[0]!
  yield* block((from, to) => from === port || to === port)
  yield* Effect.sleep("3 seconds")
  yield* block(() => false)
  yield* Effect.sleep("5 seconds")
  assert.isDefined((yield* followers[0]!.node.stats).leader)
  assert.strictEqual(about(followers[0]!), "")
})

long(test)(
  "[OB14] a leader blames its disk if that is slow, and not if its thread is",
  function* () {
    const { followers, leader } = yield* (yield* makeMachines).startThree
    yield* write(leader.port)
    // Each write spans a stop of the thread, and so takes over a second. The stops are too short for an election.
    leader.disk.delayMs = (operation) => (operation === "sync" ? 350 : 0)
    yield* Effect.replicateEffect(Effect.andThen(leader.standStill(700), Effect.sleep(320)), 8)
    assert.strictEqual(about(leader), "")
    leader.disk.delayMs = (operation) => (operation === "sync" ? 1200 : 0)
    yield* Effect.sleep("10 seconds")
    assert.include(about(leader), "it handed over, because its disk writes take longer")
    for (const one of followers) assert.match(about(one), /handed over$/)
  }
)
