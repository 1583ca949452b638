/** Tests the handlers, first by themselves and then on three simulated nodes while the network fails. */
import { Client } from "distri"
import { Sim, TestCloud } from "distri/simulation"
import { Effect, Layer } from "effect"
import { assert, test } from "vitest"
import { Greet, Me, Visits } from "../api.ts"
import { app } from "../app.ts"
import { auth } from "../auth.ts"

const signUp = auth.addUser({ name: "Earth" })

test("greets a visitor, and counts the visit", () =>
  Effect.gen(function* () {
    const client = yield* Client
    const earth = Me.as(yield* signUp)
    assert.equal(yield* earth(client.call(Greet, undefined)), "Hello, Earth!")
    assert.deepEqual(yield* client.call(Visits, undefined), [{ name: "Earth", visits: 1 }])
  }).pipe(Effect.provide(TestCloud.layer(app)), Effect.runPromise))

/** Each node stores this user when it starts. */
const earth = Me.as({
  id: "user-earth@example.com",
  sessionId: "session-earth@example.com",
  name: "Earth"
})

type Visitor = Sim.Client<"greet", string>

const visit = ({ call, nodes, untilEnd }: Visitor) =>
  Effect.gen(function* () {
    const client = yield* Client
    const greet = call("greet", client.call(Greet, undefined).pipe(earth))
    yield* untilEnd(greet.pipe(Effect.ignore, Effect.delay("150 millis")))
  }).pipe(Effect.provide(Client.layer({ seeds: nodes })))

const verify = ({ history, nodes }: Visitor) =>
  Effect.gen(function* () {
    const client = yield* Client
    const visits = (yield* client.call(Visits, undefined))[0]?.visits ?? 0
    const answered = history().filter(({ outcome }) => outcome !== undefined)
    assert.isNotEmpty(answered)
    assert.isAtLeast(visits, answered.length, "a visit was lost")
    assert.isAtMost(visits, history().length, "a visit was counted twice")
  }).pipe(Effect.provide(Client.layer({ seeds: nodes })))

// A seed reproduces a run exactly.
test("counts each visit once", { tags: "long", timeout: 0 }, () =>
  Sim.passes({
    seeds: [1, 2],
    nodes: 3,
    clients: 2,
    duration: "5 seconds",
    rounds: 25,
    node: ({ address, others }) =>
      Layer.provideMerge(Layer.effectDiscard(signUp), app.node({ listen: address, seeds: others })),
    client: visit,
    verify,
    faults: Sim.faults({ partitions: true, resets: true, slowness: true }),
    check: [Sim.noErrors]
  }).pipe(Effect.runPromise)
)
