/** Whose an idempotency key is, and the stored format of keys and outcomes. */
import { apply } from "@distri/store/apply/apply"
import { owner } from "@distri/store/apply/mutations"
import * as State from "@distri/store/state/State"
import * as Fingerprint from "@distri/store/value/Fingerprint"
import { assert, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as Outcomes from "@distri/functions/mutations/outcomes"
import { Keyring } from "@distri/functions/Keyring"
import { CloudNode, MemoryTransport, Mutation, type Service, User } from "../../src/index.ts"
import { clientAs, cloudKey, keyOf } from "../../../harness/callers.ts"
import { address, Base } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"
import { onPostgres } from "../../../harness/tags.ts"
import { startNode } from "./users.ts"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String }), { trust: ["a", "b"] }) {}
class Mine extends Mutation.make("Mine", { success: Schema.Int, user: Me }) {}
class Plain extends Mutation.make("Plain", { success: Schema.Int }) {}

onPostgres(simulated)("[FN3] a key belongs to the user, or else to the caller", () =>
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

const Change = Schema.Struct({ assignee: Schema.optional(Schema.NullOr(Schema.String)) })
class Edit extends Mutation.make("Edit", { payload: Change, success: Change }) {}

simulated("[FN32] a key is not reused for `null` in the place of `undefined`", () =>
  Effect.gen(function* () {
    const node = CloudNode.layer(RpcGroup.make(Edit), { listen: address(7401) })
    yield* Layer.build(
      Layer.provide(node, [Edit.toLayer(Effect.succeed), MemoryTransport.layerAs(cloudKey)])
    )
    const { call } = yield* clientAs(cloudKey)
    const edit = (assignee: null | undefined, idempotencyKey: string) =>
      Effect.match(call(Edit, { assignee }, { idempotencyKey }), {
        onSuccess: (change) => change.assignee,
        onFailure: ({ _tag }) => _tag
      })
    for (const [first, other] of [
      [undefined, null],
      [null, undefined]
    ] as const) {
      const results = yield* Effect.forEach([first, other, first], (each) => edit(each, `${first}`))
      assert.deepEqual(results, [first, "InvalidPayload", first])
    }
    const { message } = yield* Effect.flip(call(Edit, {}, { idempotencyKey: "null" }))
    assert.match(message, /did not run.*retry on that release.*new key only for another call/)
  }).pipe(Effect.provide(Base))
)

const callOf = (service: Service.Any, payload: unknown) =>
  Outcomes.callIdOf(service, payload, { idempotencyKey: "k" }, undefined, keyring)

it("[FN3] a retry finds its outcome after a release has added fields with defaults", () => {
  const zero = Schema.Int.pipe(Schema.withDecodingDefaultKey(Effect.succeed(0)))
  const bill = (more: Schema.Struct.Fields, ofLine: Schema.Struct.Fields) =>
    Mutation.make("Bill", {
      payload: Schema.Struct({
        tip: zero,
        lines: Schema.Array(Schema.Struct({ n: Schema.Int, ...ofLine })),
        ...more
      }),
      success: Schema.Int
    })
  const [before, after] = [bill({}, {}), bill({ fee: zero }, { rebate: zero })]
  const outcome = { kind: "success", json: "7" } as const
  const first = callOf(before, { tip: 0, lines: [{ n: 1 }] })
  const mutations = [Outcomes.toMutation(first, { _tag: "Batch", operations: [] }, outcome)]
  const operation = { _tag: "CommitMutations", mutations } as const
  const command = { language: 3, sender: { _tag: "System" }, operation } as const
  const entry = { index: 1 as never, time: State.empty.time, command }
  const { state } = apply({ ...State.empty, language: 3 }, entry)
  const retry = (n: number, rebate: number, fee: number) => {
    const payload = { tip: 0, lines: [{ n, rebate }], fee }
    return Outcomes.findEarlier(state, callOf(after, payload), after, payload)?.outcome
  }
  assert.deepEqual(
    [retry(1, 0, 0), retry(2, 0, 0), retry(1, 5, 0), retry(1, 0, 5)],
    [outcome, undefined, undefined, undefined]
  )
})

const keyring = Keyring.defaultValue()

it("[FN32] a retry with `undefined` finds the outcome that release 0.1.0 has stored", () => {
  const id = Outcomes.callIdOf(
    Edit,
    { assignee: undefined },
    { idempotencyKey: "k" },
    undefined,
    keyring
  )
  assert.equal(id.fingerprint, Fingerprint.of('Edit {"assignee":null}'))
  const outcome = { kind: "success", json: '{"assignee":null}' } as const
  const mutations = [
    { ...id.place, batch: { _tag: "Batch", operations: [] }, outcome: `success ${outcome.json}` }
  ] as const
  const operation = { _tag: "CommitMutations", mutations } as const
  const command = { language: 3, sender: { _tag: "System" }, operation } as const
  const entry = { index: 1 as never, time: State.empty.time, command }
  const { state } = apply({ ...State.empty, language: 3 }, entry)
  assert.deepEqual(Outcomes.statusOf(state, id), { _tag: "Ended", outcome })
})

const idOf = (service: Service.Any, idempotencyKey: string) =>
  Outcomes.callIdOf(service, undefined, { idempotencyKey }, "ada", keyring)

it("[FN1] keys and outcomes keep their stored format", () => {
  const [key, fingerprint] = ['["k"]', 197040121978776]
  assert.deepEqual(idOf(Plain, "k"), {
    service: "Plain",
    keyring,
    key,
    fingerprint,
    marks: "",
    place: { key, seq: 0, fingerprint }
  })
  assert.equal(idOf(Plain, "k".repeat(200)).key, "#OrFdWdOfg/Pa4S+L1B9EmBYeENfiY6Z6Q7lZ/4WuxcA=")
  assert.equal(idOf(Mine, "k").key, JSON.stringify([Me.key, "ada", "k"]))
  const inSlot = { key: "s ", seq: 7, fingerprint: 4165669171345334 }
  assert.deepEqual(idOf(Mine, "distri-slot/s/7").place, inSlot)
  const { outcome } = Outcomes.encode(Plain, idOf(Plain, "k"), Exit.succeed(7))
  const batch = { _tag: "Batch", operations: [] } as const
  assert.match(
    Outcomes.toMutation(idOf(Plain, "k"), batch, outcome).outcome,
    /^success \S+ \S{12} ~7$/
  )
})

const sender = (refusals: number) =>
  ({ _tag: "Key", owner, key: `${refusals}/["k"]`, fingerprint: 197040121978776 }) as const

it("[FN1] a retry finds an outcome of language 2, also behind a stored refusal", () => {
  const [collection, outcome] = ["distri--outcomes", { kind: "success", json: "7" }] as const
  const store = { _tag: "UpdateDocument", collection, id: "last", upsert: true } as const
  const commands = [
    { sender: { _tag: "System" }, operation: { _tag: "CreateCollection", collection } },
    { sender: sender(0), operation: { _tag: "DeleteCollection", collection: "missing" } },
    { sender: sender(1), operation: { ...store, replace: outcome, returning: "after" } }
  ] as const
  const state = commands.reduce(
    (before, command, at) =>
      apply(before, {
        index: (at + 1) as never,
        time: before.time,
        command: { language: 2, ...command }
      }).state,
    { ...State.empty, language: 2 }
  )
  assert.nestedInclude(Outcomes.statusOf(state, idOf(Plain, "k")), {
    "outcome.kind": "success",
    "outcome.json": "7"
  })
  assert.deepEqual(Outcomes.statusOf(state, idOf(Plain, "other")), { _tag: "Open" })
})

it.effect("[FN2] a result of another schema is an unknown outcome, and not a defect", () =>
  Effect.gen(function* () {
    const replay = Outcomes.replay(Plain, { kind: "success", json: '"seven"' })
    assert.include(Cause.squash(yield* Effect.flip(Effect.sandbox(replay))), { started: true })
  })
)
