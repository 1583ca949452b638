// @module-tag long
/** A check of an uptime monitor, whose jobs never end and write most of its data. */
import { App } from "@distri/app"
import { BetterAuth } from "@distri/better-auth"
import { Queue, transact } from "@distri/cluster"
import { asSystem, Collection, db, Mutation, Query, User } from "@distri/core"
import { checkSeed } from "@distri/simulation/app/check"
import { neverReturnedData } from "@distri/simulation/app/Coverage"
import { Links } from "@distri/simulation/app/exposures/documents"
import { OnChecked } from "@distri/simulation/kernel/OnAdvance"
import { assert, it } from "@effect/vitest"
import { Effect, Random, Schema } from "effect"

const { Boolean: Flag, Int, String: Text, Struct } = Schema

class Me extends User.make("Me", Struct({ id: Text, sessionId: Text })) {}
class Orgs extends Collection.make("orgs", { document: Struct({ _id: Text, slug: Text }) }) {}
class Seats extends Collection.make("seats", {
  document: Struct({ _id: Text, orgId: Text, userId: Text, role: Text })
}) {}
const flags = { isPaused: Flag, isPublic: Flag, isArchived: Flag, isEnabled: Flag }
const level = Schema.Literals(Array.from({ length: 500 }, (_, at) => `level${at}`))
const spec = { orgId: Text, name: Text, url: Schema.optionalKey(Text), level, ...flags }
class Monitors extends Collection.make("monitors", { document: Struct({ _id: Text, ...spec }) }) {}
const owned = Struct({ _id: Text, orgId: Text, name: Text, monitorId: Schema.optionalKey(Text) })
class Results extends Collection.make("results", { document: owned }) {}
class Incidents extends Collection.make("incidents", { document: owned }) {}

const Probe = Struct({ orgId: Text, name: Text, failures: Int })
class Probes extends Queue.make("probes", Probe) {}
class Reports extends Queue.make("reports", Struct({ orgId: Text })) {}

const ofOrg = { user: Me, payload: Struct({ orgId: Text }), success: Schema.Array(Text) }
class Found extends Mutation.make("Found", { user: Me, success: Text }) {}
class AddMonitor extends Mutation.make("AddMonitor", {
  user: Me,
  payload: Struct(spec),
  error: Text
}) {}
class ListIncidents extends Query.make("ListIncidents", ofOrg) {}
class ListNothing extends Query.make("ListNothing", ofOrg) {}
class Page extends Query.make("Page", {
  ...ofOrg,
  user: Me.optional,
  payload: Struct({ slug: Text })
}) {}

const own = ({ id }: { readonly id: string }) =>
  Effect.map(db(Seats).distinct("orgId", { userId: id }), ($in) => ({ orgId: { $in } }))
const ownOrgs = (me: { readonly id: string }) =>
  Effect.map(own(me), ({ orgId }) => ({ _id: orgId }))
const asTheSystem = <A, E, R>(write: Effect.Effect<A, E, R>) => Effect.orDie(asSystem(write))
const probeLater = (probe: typeof Probe.Type) =>
  Probes.offer(probe, { id: probe.name, ifExists: "replace", delay: "5 seconds" })

/** If set, only monitors with this level fail. "first" becomes the level of the first monitor. */
const failing: { level: string | undefined } = { level: undefined }
const runs = { probes: 0, reports: 0 }

const app = App.make({
  name: "monitor",
  api: [Found, AddMonitor, ListIncidents, ListNothing, Page],
  collections: [Orgs, Seats, Monitors, Results, Incidents],
  accounts: BetterAuth.make(Me, { emailAndPassword: { enabled: true }, secret: "s".repeat(40) }),
  handlers: [
    Orgs.rules(Me, { read: ownOrgs, write: ownOrgs }),
    Seats.rules(Me, { read: own, write: own }),
    Monitors.rules(Me, { read: own, write: own }),
    Results.rules(Me, { read: own, write: own }),
    Incidents.rules(Me, { read: own, write: own }),

    Found.toLayer(function* () {
      const orgId = yield* asTheSystem(db(Orgs).add({ slug: `org-${yield* Random.nextInt}` }))
      yield* asTheSystem(db(Seats).add({ orgId, userId: (yield* Me).id, role: "owner" }))
      yield* Effect.orDie(Reports.schedule(orgId, { orgId }, { cron: "0 3 * * *", zone: "UTC" }))
      return orgId
    }),
    AddMonitor.toLayer(function* (monitor) {
      if (monitor.url === undefined) return yield* Effect.fail("a monitor needs a URL")
      const name = yield* Effect.orDie(db(Monitors).add(monitor))
      if (failing.level === "first") failing.level = monitor.level
      const failures = (failing.level ?? monitor.level) === monitor.level ? 0 : 4
      yield* probeLater({ orgId: monitor.orgId, name, failures })
    }),
    ListIncidents.toLayer(({ orgId }) => asSystem(db(Incidents).distinct("name", { orgId }))),
    ListNothing.toLayer(() => Effect.succeed([])),
    Page.toLayer(function* ({ slug }) {
      const [org] = yield* asSystem(db(Orgs).find({ filter: { slug } }))
      const shown = { isPaused: false, isPublic: true, isArchived: false, isEnabled: true }
      const found = yield* asSystem(
        db(Monitors).find({ filter: { orgId: org?._id ?? "", ...shown } })
      )
      return found.map(({ url }) => url!)
    })
  ],
  workers: [
    Probes.consume(({ failures, name, orgId }) =>
      transact(function* () {
        runs.probes += 1
        const { _id: monitorId } = yield* asTheSystem(db(Monitors).getOrFail(name))
        yield* asTheSystem(db(Results).add({ orgId, monitorId, name: "down" }))
        if (failures === 3)
          yield* asTheSystem(db(Incidents).add({ orgId, monitorId, name: `${name} is down` }))
        yield* probeLater({ orgId, name, failures: failures + 1 })
      })
    ),
    Reports.consume(() => Effect.sync(() => void (runs.reports += 1)))
  ]
})

it.live(
  "[SIM79] [SIM80] [SIM83] a seed reaches what jobs write, and a page of active documents",
  () =>
    Effect.gen(function* () {
      Object.assign(runs, { probes: 0, reports: 0 })
      const { coverage, exposed = [], finding } = yield* checkSeed(app, {}, 2)
      assert.isUndefined(finding?.detail)
      assert.sameMembers(
        exposed.map(({ subject }) => subject),
        ["ListIncidents shows incidents.name", "Page shows monitors.url"]
      )
      assert.deepStrictEqual(neverReturnedData(coverage), ["ListNothing"])
      assert.isAbove(runs.reports, 0)
      assert.isBelow(runs.probes, 20 * coverage["AddMonitor"]!["succeeded"]!)
    })
)

it.live("[SIM80] both tenants get the incident that only a rare monitor has", () =>
  Effect.gen(function* () {
    let tenants = 0
    const invariants = {
      *count() {
        tenants = (yield* db(Incidents).distinct("orgId", {})).length
      }
    }
    yield* Effect.addFinalizer(() => Effect.sync(() => (failing.level = undefined)))
    failing.level = "first"
    assert.isUndefined((yield* checkSeed(app, { invariants }, 2)).finding?.detail)
    assert.isAbove(tenants, 1)
  })
)

const replayOf = (monitors: number) => {
  const user = { $user: "ada" }
  const monitor = { orgId: { $result: 1, path: [] }, name: "name1", url: "url1", level: "level1" }
  const payload = {
    ...monitor,
    isPaused: false,
    isPublic: true,
    isArchived: false,
    isEnabled: true
  }
  const adds = Array.from({ length: monitors }, () => ({ call: "AddMonitor", user, payload }))
  const steps = [{ signUp: "ada" }, { id: 1, call: "Found", user }, ...adds, { wait: "jobs" }]
  return { replay: { seed: 1, nodes: 1, steps } } as never
}

it.live(
  "[SIM28] [SIM79] the analysis of a job shows progress, and reads no unrelated document",
  () =>
    Effect.gen(function* () {
      const all = Object.getOwnPropertyDescriptor(Links.prototype, "all")!
      yield* Effect.addFinalizer(() =>
        Effect.sync(() => Object.defineProperty(Links.prototype, "all", all))
      )
      const counts = { scans: 0, checked: 0 }
      Object.defineProperty(Links.prototype, "all", {
        get() {
          counts.scans += 1
          return all.get!.call(this)
        }
      })
      runs.probes = 0
      const checking = checkSeed(app, replayOf(20), 1)
      const { finding } = yield* Effect.provideService(checking, OnChecked, () => counts.checked++)
      assert.isUndefined(finding?.detail)
      assert.isAtLeast(runs.probes, 20)
      assert.isAbove(counts.checked, runs.probes)
      assert.isBelow(counts.scans, 20)
    })
)
