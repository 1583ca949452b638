/** Tests the handlers, first by themselves and then on three simulated nodes while the network fails. */
import { Client } from "distri"
import { Sim, TestCloud } from "distri/simulation"
import { Effect } from "effect"
import { assert, test } from "vitest"
import { Greet, Login, Me, Visits } from "../api.ts"
import { app } from "../app.ts"

const earth = Me.as({ id: "Earth" })

test("greets a visitor, and counts the visit", () =>
  Effect.gen(function* () {
    const client = yield* Client
    assert.equal(yield* client.call(Greet, undefined), "Hello, Earth!")
    assert.deepEqual(yield* client.call(Visits, undefined), [{ name: "Earth", visits: 1 }])
  }).pipe(earth, Effect.provide(TestCloud.layer(app)), Effect.runPromise))

test("a name keeps its first password", { timeout: 30_000 }, () =>
  Effect.gen(function* () {
    const client = yield* Client
    const login = (password: string) => client.call(Login, { name: "Earth", password })
    yield* login("blue marble")
    assert.equal((yield* Effect.flip(login("red planet")))._tag, "WrongPassword")
    assert.isNotEmpty(yield* login("blue marble"))
  }).pipe(Effect.provide(TestCloud.layer(app)), Effect.runPromise)
)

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
    assert.isAtLeast(visits, answered.length, "a visit was lost")
    assert.isAtMost(visits, history().length, "a visit was counted twice")
  }).pipe(Effect.provide(Client.layer({ seeds: nodes })))

// A seed reproduces a run exactly.
test("counts each visit once", { timeout: 120_000 }, () =>
  Sim.passes({
    seeds: [1, 2],
    nodes: 3,
    clients: 2,
    duration: "5 seconds",
    rounds: 25,
    node: ({ address, others }) => app({ listen: address, seeds: others }),
    client: visit,
    verify,
    faults: Sim.faults({ partitions: true, resets: true, slowness: true }),
    check: [Sim.noErrors]
  }).pipe(Effect.runPromise)
)
