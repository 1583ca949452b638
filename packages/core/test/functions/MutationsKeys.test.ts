/** Whose an idempotency key is, and the stored format of keys and outcomes. */
import { assert, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as Outcomes from "../../src/functions/internal/outcomes.ts"
import * as ScratchOutcomes from "../../src/functions/internal/scratchOutcomes.ts"
import { CloudNode, MemoryTransport, Mutation, type Service, User } from "../../src/index.ts"
import { clientAs, cloudKey, keyOf } from "../../../harness/callers.ts"
import { address, Base } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"
import { startNode } from "./users.ts"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String }), { trust: ["a", "b"] }) {}
class Mine extends Mutation.make("Mine", { success: Schema.Int, user: Me }) {}
class Plain extends Mutation.make("Plain", { success: Schema.Int }) {}

simulated("[FN3] a key belongs to the user, or else to the caller", () =>
  Effect.gen(function* () {
    let runs = 0
    const next = () => Effect.sync(() => ++runs)
    yield* Layer.build(
      CloudNode.layer(RpcGroup.make(Mine, Plain), { listen: address(7401) }).pipe(
        Layer.provide([Mine.toLayer(next), Plain.toLayer(next), MemoryTransport.layerAs(cloudKey)])
      )
    )
    const [a, b] = [yield* clientAs(keyOf("a")), yield* clientAs(keyOf("b"))]
    const long = "k".repeat(250)
    const mine = (client: typeof a, id: string, idempotencyKey: string) =>
      Effect.provideService(client.call(Mine, undefined, { idempotencyKey }), Me, { id })
    const plain = (client: typeof a) => client.call(Plain, undefined, { idempotencyKey: "k" })
    const results = yield* Effect.all([
      mine(a, "ada", "k"),
      mine(b, "ada", "k"),
      mine(a, "bob", "k"),
      mine(a, "ad", "ak"),
      mine(a, "ada", long),
      mine(b, "ada", long),
      mine(a, "bob", long),
      plain(a),
      plain(a),
      plain(b)
    ])
    assert.deepEqual(results, [1, 1, 2, 3, 4, 4, 5, 6, 6, 7])
  }).pipe(Effect.provide(Base))
)

simulated("[FN3] users of two kinds have separate keys, also with equal ids", () =>
  Effect.gen(function* () {
    class Staff extends User.make("Staff", Me.schema) {}
    class Theirs extends Mutation.make("Theirs", { success: Schema.Int, user: Staff }) {}
    const handlers = Layer.merge(
      Mine.toLayer(() => Effect.succeed(1)),
      Theirs.toLayer(() => Effect.succeed(2))
    )
    yield* startNode(RpcGroup.make(Mine, Theirs), handlers)
    const { call } = yield* clientAs(cloudKey)
    const options = { idempotencyKey: "k" }
    assert.equal(yield* call(Mine, undefined, options).pipe(Me.as({ id: "7" })), 1)
    assert.equal(yield* call(Theirs, undefined, options).pipe(Staff.as({ id: "7" })), 2)
  }).pipe(Effect.provide(Base))
)

const idOf = (service: Service.Any, idempotencyKey: string) =>
  Outcomes.callIdOf(service, undefined, { idempotencyKey }, "ada")

it("[FN1] keys and outcomes keep their stored format", () => {
  const [key, fingerprint] = ['["k"]', 197040121978776]
  assert.deepEqual(idOf(Plain, "k"), { key, fingerprint, place: { key, seq: 0, fingerprint } })
  assert.equal(idOf(Plain, "k".repeat(200)).key, "#OrFdWdOfg/Pa4S+L1B9EmBYeENfiY6Z6Q7lZ/4WuxcA=")
  assert.equal(idOf(Mine, "k").key, JSON.stringify([Me.key, "ada", "k"]))
  const inSlot = { key: "s ", seq: 7, fingerprint: 4165669171345334 }
  assert.deepEqual(idOf(Mine, "distri-slot/s/7").place, inSlot)
  const { outcome } = Outcomes.encode(Plain, Exit.succeed(7))
  const batch = { _tag: "Batch", operations: [] } as const
  assert.equal(Outcomes.toMutation(idOf(Plain, "k"), batch, outcome).outcome, "success 7")
  assert.deepEqual(ScratchOutcomes.addTo(batch, outcome).operations, [
    {
      _tag: "UpdateDocument",
      collection: "distri--outcomes",
      id: "last",
      upsert: true,
      replace: { kind: "success", json: "7" },
      returning: "after"
    }
  ])
})

it.effect("[FN2] a result of another schema is an unknown outcome, and not a defect", () =>
  Effect.gen(function* () {
    const replay = Outcomes.replay(Plain, { kind: "success", json: '"seven"' })
    assert.include(Cause.squash(yield* Effect.flip(Effect.sandbox(replay))), { started: true })
  })
)
