// @module-tag long
/** What a check says about the limits of queues, and about calls that control the work of another tenant. */
import { App } from "@distri/app"
import { BetterAuth } from "@distri/better-auth"
import { ClusterDistri, Queue } from "@distri/cluster"
import { asSystem, Collection, db, Mutation, Query, Service, User } from "@distri/core"
import { checkSeed } from "@distri/simulation/app/check"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { DurableDeferred, Workflow } from "effect/workflow"
import { ControlsView } from "../../cluster/src/jobs/controlsView.ts"

const { String: Text, Struct } = Schema

class Me extends User.make("Me", Struct({ id: Text, sessionId: Text })) {}
class Seats extends Collection.make("seats", {
  document: Struct({ _id: Text, orgId: Text, userId: Text, role: Text })
}) {}
class Orgs extends Collection.make("orgs", { document: Struct({ _id: Text }) }) {}

const ofOrg = { user: Me, payload: Struct({ orgId: Text }) }
class Found extends Mutation.make("Found", { user: Me, success: Text }) {}
class Withdraw extends Mutation.make("Withdraw", ofOrg) {}
class Replace extends Mutation.make("Replace", ofOrg) {}
class PauseGroup extends Mutation.make("PauseGroup", ofOrg) {}
class Debounce extends Mutation.make("Debounce", ofOrg) {}
class Reschedule extends Mutation.make("Reschedule", ofOrg) {}
class Unschedule extends Mutation.make("Unschedule", ofOrg) {}
class PauseSchedule extends Mutation.make("PauseSchedule", ofOrg) {}
class PauseMissing extends Mutation.make("PauseMissing", ofOrg) {}
class List extends Query.make("List", { ...ofOrg, success: Schema.Int }) {}
class IsPaused extends Query.make("IsPaused", { ...ofOrg, success: Schema.Boolean }) {}
class PauseAll extends Mutation.make("PauseAll", ofOrg) {}
class Refused extends Mutation.make("Refused", { ...ofOrg, error: Text }) {}
class Approve extends Service.make("Approve", ofOrg) {}
class Cancel extends Service.make("Cancel", ofOrg) {}

class Reports extends Queue.make("reports", ofOrg.payload, { group: ({ orgId }) => orgId }) {}
const Approval = DurableDeferred.make("approval")
const Onboard = Workflow.make("Onboard", {
  payload: ofOrg.payload,
  idempotencyKey: ({ orgId }) => orgId
})

const orgsOf = ({ id }: { readonly id: string }) =>
  Effect.map(db(Seats).distinct("orgId", { userId: id }), ($in) => ({ $in }))
const ownSeats = (me: { readonly id: string }) => Effect.map(orgsOf(me), (orgId) => ({ orgId }))
const ownOrgs = (me: { readonly id: string }) => Effect.map(orgsOf(me), (_id) => ({ _id }))
const later = (id: string) => ({ id, delay: "300 days" }) as const
// The id names no document, so only the stored payload tells whose schedule it is.
const schedule = (orgId: string, every: number) =>
  Effect.orDie(Reports.schedule(`of-${orgId}`, { orgId }, { every }))

const app = App.make({
  name: "reports",
  api: [
    Found,
    Withdraw,
    Replace,
    Debounce,
    Reschedule,
    Unschedule,
    PauseSchedule,
    PauseMissing,
    List,
    IsPaused,
    PauseGroup,
    PauseAll,
    Refused,
    Approve,
    Cancel
  ],
  collections: [Seats, Orgs],
  accounts: BetterAuth.make(Me, { emailAndPassword: { enabled: true }, secret: "s".repeat(40) }),
  handlers: [
    Seats.rules(Me, { read: ownSeats, write: ownSeats }),
    Orgs.rules(Me, { read: ownOrgs, write: ownOrgs }),
    Found.toLayer(function* () {
      const [{ id: userId }, orgId] = [yield* Me, yield* Effect.orDie(asSystem(db(Orgs).add({})))]
      yield* Effect.orDie(asSystem(db(Seats).add({ orgId, userId, role: "owner" })))
      yield* Reports.offer({ orgId }, later(orgId))
      yield* schedule(orgId, 5000)
      yield* ClusterDistri.start(Onboard, { orgId })
      return orgId
    }),
    Withdraw.toLayer(({ orgId }) => Effect.asVoid(Reports.withdraw(orgId))),
    Replace.toLayer(({ orgId }) =>
      Effect.asVoid(Reports.offer({ orgId }, { ...later(orgId), ifExists: "replace" }))
    ),
    Debounce.toLayer(({ orgId }) =>
      Effect.asVoid(Reports.offer({ orgId }, { id: orgId, debounce: { wait: 100 } }))
    ),
    Reschedule.toLayer(({ orgId }) => Effect.asVoid(schedule(orgId, 9000))),
    Unschedule.toLayer(({ orgId }) => Effect.asVoid(Reports.unschedule(`of-${orgId}`))),
    PauseSchedule.toLayer(({ orgId }) => Effect.asVoid(Reports.pauseSchedule(`of-${orgId}`))),
    PauseMissing.toLayer(({ orgId }) => Effect.asVoid(Reports.pauseSchedule(`${orgId}/weekly`))),
    List.toLayer(({ orgId }) =>
      Effect.map(Reports.listSchedules({ group: orgId }), (all) => all.length)
    ),
    PauseGroup.toLayer(({ orgId }) => Effect.asVoid(Reports.pauseGroup(orgId))),
    IsPaused.toLayer(({ orgId }) => Reports.isGroupPaused(orgId)),
    PauseAll.toLayer(() => Effect.asVoid(Reports.pause())),
    Refused.toLayer(({ orgId }) => Effect.andThen(Reports.withdraw(orgId), Effect.fail("no"))),
    Approve.toLayer((payload) =>
      DurableDeferred.tokenFromPayload(Approval, { workflow: Onboard, payload }).pipe(
        Effect.flatMap((token) => DurableDeferred.succeed(Approval, { token, value: undefined })),
        ClusterDistri.provide
      )
    ),
    Cancel.toLayer((payload) =>
      ClusterDistri.provide(
        Effect.flatMap(Onboard.executionId(payload), (id) => Onboard.interrupt(id))
      )
    )
  ],
  workers: [
    Reports.consume(() => Effect.void),
    Onboard.toLayer(() => DurableDeferred.await(Approval))
  ]
})

const [ada, bob] = [{ $user: "ada" }, { $user: "bob" }]

it.live.each([
  ["Withdraw", [], ["Withdraw controls reports"]],
  ["Replace", [], ["Replace controls reports"]],
  ["Debounce", [], ["Debounce controls reports"]],
  ["Reschedule", [], ["Reschedule controls reports"]],
  ["Unschedule", [], ["Unschedule controls reports"]],
  ["PauseSchedule", [], ["PauseSchedule controls reports"]],
  ["PauseMissing", [], ["PauseMissing controls reports"]],
  ["List", [], ["List controls reports"]],
  ["IsPaused", [], ["IsPaused controls reports"]],
  ["PauseGroup", [], ["PauseGroup controls reports"]],
  ["PauseAll", ["PauseAll controls reports"], ["PauseAll controls reports"]],
  ["Refused", [], []],
  ["Approve", [], ["Approve controls Onboard"]],
  ["Cancel", [], ["Cancel controls Onboard"]]
] as const)(
  "[SIM78] %s is an exposure only for the work of another tenant",
  ([call, ...expected]) =>
    Effect.gen(function* () {
      for (const [at, user] of [ada, bob].entries()) {
        const payload = { orgId: { $result: 1, path: [] } }
        const steps = [
          { signUp: "ada" },
          { signUp: "bob" },
          { id: 1, call: "Found", user: ada },
          { id: 2, call: "Found", user: bob },
          // The owner's call leaves nothing to pause or withdraw.
          ...(user === bob && /^(Withdraw|PauseGroup)$/.test(call)
            ? [{ call, user: ada, payload }]
            : []),
          { call, user, payload }
        ]
        const options = { replay: { seed: 1, nodes: 1, steps }, mayWait: ["Onboard"] }
        const { exposed = [], finding } = yield* checkSeed(app, options as never, 1)
        assert.isUndefined(finding?.detail)
        assert.deepStrictEqual(
          exposed.map(({ subject }) => subject),
          [...expected[at]!]
        )
      }
    })
)

class Flood extends Mutation.make("Flood", {}) {}

it.live.each([{ running: 2 }, { rate: { jobs: 2, per: 1000 } }])(
  "[SIM77] a check verifies the limits %j, and finds a consumer that exceeds them",
  (limits) =>
    Effect.gen(function* () {
      const Calls = Queue.make("calls", Schema.Int, { limits })
      const flood = Effect.forEach([1, 2, 3, 4, 5, 6], (n) => Calls.offer(n), { discard: true })
      const workers = [Calls.consume(() => Effect.sleep(300), { concurrency: 4 })]
      const handlers = [Flood.toLayer(() => flood)]
      const flooded = App.make({ name: "calls", api: [Flood], handlers, workers })
      const replay = { seed: 1, nodes: 3, steps: [{ call: "Flood" }, { wait: 4000 }] }
      const check = Effect.map(checkSeed(flooded, { replay } as never, 1), (it) => it.finding)
      assert.isUndefined((yield* check)?.detail)

      const { roomOf } = ControlsView.prototype
      yield* Effect.addFinalizer(() => Effect.sync(() => (ControlsView.prototype.roomOf = roomOf)))
      ControlsView.prototype.roomOf = () => ({ jobs: Infinity, waitMs: 0 })
      assert.match((yield* check)!.detail, /the queue calls .* 3 jobs .* but its limit is 2/)
    })
)
