/** A node stops while a run waits for an entity, or while a compensation waits for anything. */
import { assert } from "@effect/vitest"
import { Duration, Effect, Layer, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Activity, DurableDeferred } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { Flow, makeCloud, nap, step, untilState, workflow, write, written } from "./runners.ts"

const payload = { id: "one" }
const Till = Entity.make("Till", [
  Rpc.make("Ring", { payload: { id: Schema.String }, primaryKey: ({ id }) => id })
]).annotateRpcs(ClusterSchema.Persisted, true)
const Child = workflow("Child")
const ring = Effect.flatMap(Till.client, (till) => Effect.orDie(till("a").Ring(payload)))
const till = Till.toLayer({ Ring: () => Effect.andThen(Effect.sleep(20_000), write("ring")) })

type Body = Effect.Effect<unknown, string, any>
type Wait = Effect.Effect<unknown, never, any>
const flow = (body: Body) => Flow.toLayer(() => Effect.asVoid(body))
const undo = (wait: Wait) => Flow.withCompensation(Effect.void, () => Effect.asVoid(wait))
const decline = Effect.fail("declined")
const inRace = (effect: Wait) =>
  DurableDeferred.raceAll({
    name: "race",
    success: Schema.Void,
    error: Schema.Never,
    effects: [Effect.asVoid(effect)]
  })

/** Starts a run, and redeploys after 2 s. The workflow stops before the entity. */
const redeploy = Effect.fnUntraced(function* (body: Body, { cancels = false } = {}) {
  const { deploy, logs, run } = yield* makeCloud({
    options: { sharding: { shardsPerGroup: 3, entityTerminationTimeout: "3 seconds" } }
  })
  const child = Child.toLayer(() =>
    Activity.make({ name: "slow", execute: Effect.andThen(Effect.sleep(20_000), write("child")) })
  )
  const program = Layer.provide(flow(body), Layer.merge(till, child))
  yield* deploy(program)
  const id = yield* run(Flow.execute(payload, { discard: true }))
  yield* Effect.sleep("1 second")
  if (cancels) yield* run(Flow.interrupt(id))
  yield* Effect.sleep("1 second")
  const [stop] = yield* Effect.timed(deploy(program))
  const notes = (state: string) =>
    Effect.delay(run(Effect.andThen(untilState(id, state), written)), "20 seconds")
  return { logs, notes, stopMs: Duration.toMillis(stop), early: yield* run(written) }
})

for (const [where, wait] of [
  ["its body", ring],
  ["an activity", Activity.make({ name: "ring", execute: ring })]
] as const)
  long(simulated)(`[WF106] a stop does not cancel a message that a run awaits in ${where}`, () =>
    Effect.gen(function* () {
      const { notes } = yield* redeploy(Effect.andThen(wait, step("next")))
      assert.deepEqual(yield* notes("completed"), ["next", "ring"])
    })
  )

for (const end of ["failed", "cancelled"] as const)
  long(simulated)(`[WF107] a compensation of a ${end} run awaits an entity across a stop`, () =>
    Effect.gen(function* () {
      const body = Effect.all([
        undo(step("release")),
        undo(Effect.andThen(ring, step("after"))),
        end === "failed" ? decline : nap(3_600_000)
      ])
      const cancels = end === "cancelled"
      const { early, notes, stopMs } = yield* redeploy(body, { cancels })
      // The entity takes its timeout to stop.
      assert.isBelow(stopMs, 4000)
      assert.deepEqual(early, [])
      assert.deepEqual(yield* notes(end), ["after", "release", "ring"])
    })
  )

long(simulated)("[WF107] a compensation awaits a running child across a stop", () =>
  Effect.gen(function* () {
    const body = Effect.all([undo(step("release")), undo(Effect.orDie(Child.execute(payload)))])
    const { notes, stopMs } = yield* redeploy(Effect.andThen(body, decline))
    assert.isBelow(stopMs, 4000)
    assert.deepEqual(yield* notes("failed"), ["child", "release"])
  })
)

long(simulated)("[WF107] other code in a compensation gets as long as an activity", () =>
  Effect.gen(function* () {
    const events: Array<string> = []
    const note = (event: string) => Effect.sync(() => void events.push(event))
    const slow = Effect.all([Effect.sleep(3000), note("went on"), Effect.sleep(10_000)])
    const watched = Effect.onInterrupt(slow, () => note("interrupted"))
    const { notes } = yield* redeploy(Effect.all([undo(step("release")), undo(watched), decline]))
    assert.deepEqual(events, ["went on", "interrupted"])
    assert.deepEqual(yield* notes("failed"), ["release"])
  })
)

long(simulated)("[WF107] a compensation that awaits an entity ends with the lease", () =>
  Effect.gen(function* () {
    const { crash, deploy, run } = yield* makeCloud()
    let waiting = 0
    const counted = Effect.acquireUseRelease(
      Effect.sync(() => waiting++),
      () => ring,
      () => Effect.sync(() => waiting--)
    )
    const program = Layer.merge(till, flow(Effect.all([undo(counted), decline])))
    yield* deploy(program)
    const id = yield* run(Flow.execute(payload, { discard: true }))
    yield* Effect.sleep("1 second")
    assert.equal(waiting, 1)
    yield* Effect.andThen(crash, Effect.sleep("5 seconds"))
    assert.equal(waiting, 0)
    yield* Effect.andThen(deploy(program), Effect.sleep("25 seconds"))
    yield* run(untilState(id, "failed"))
    assert.deepEqual(yield* run(written), ["ring"])
  })
)

for (const [what, first] of [
  ["sleeps", nap(10_000)],
  ["is stopped", Effect.sleep(10_000)]
] as const)
  long(simulated)(`[WF68] no later compensation sends a message while one ${what}`, () =>
    Effect.gen(function* () {
      let sent = 0
      const send = Effect.flatMap(Till.client, (of) => of("a").Ring(payload, { discard: true }))
      const later = Effect.map(Effect.orDie(send), () => sent++)
      const booking = inRace(Effect.andThen(step("book"), undo(later)))
      const { notes } = yield* redeploy(Effect.all([booking, undo(first), decline]))
      assert.equal(sent, 0)
      yield* notes("failed")
      assert.equal(sent, 1)
    })
  )

long(simulated)("[WF106] [WF107] runs move to other nodes while they await remote entities", () =>
  Effect.gen(function* () {
    const { deploy, runners } = yield* makeCloud({ nodes: 3 })
    const [leaving, staying] = [runners[0]!, runners[1]!]
    const body = Effect.fnUntraced(function* ({ id }: typeof payload) {
      const tillOf = yield* Till.client
      const ringOwn = Effect.orDie(tillOf(id).Ring({ id }))
      if (id < "d") yield* ringOwn
      else yield* undo(ringOwn)
      return yield* decline
    })
    yield* deploy(Layer.provide(Flow.toLayer(body), till))
    const ids = yield* leaving.run(
      Effect.forEach([..."abcdef"], (id) => Flow.execute({ id }, { discard: true }))
    )
    yield* Effect.andThen(Effect.sleep("1 second"), leaving.deploy(Layer.empty))
    yield* leaving.deploy(Layer.provide(Flow.toLayer(body), till))
    yield* Effect.sleep("25 seconds")
    for (const id of ids) yield* staying.run(untilState(id, "failed"))
    assert.lengthOf(yield* staying.run(written), ids.length)
  })
)
