/** The rules of a collection: who is refused, what is shared, and the slips. `RulesModel.test.ts` has the results. */
import { assert } from "@effect/vitest"
import { Effect, Layer, Option, Stream } from "effect"
import { asSystem, Client, Collection, db, type DbRead } from "../../src/index.ts"
import { onPostgres } from "../../../harness/tags.ts"
import { once, tagOf } from "./mutations.ts"
import {
  Guarded,
  ids,
  inOrgs,
  Look,
  lookup,
  Me,
  OfNobody,
  OfStaff,
  Plain,
  PlainOpen,
  Public,
  refusalOf,
  Run,
  Seats,
  seats,
  sessions,
  Staff,
  start,
  type Step,
  test,
  ticketOptions,
  Tickets,
  tickets
} from "./tenants.ts"

const [refused, failed] = ["NotAuthorized", "ServiceFailed"]
const bump = (id: string) => tickets.update(id, { inc: { n: 1 } })
const startWith = (...rules: ReadonlyArray<Layer.Layer<never>>) =>
  start(Layer.mergeAll(lookup, ...rules))

onPostgres(test)(
  "[AC7] code without the user is refused, unless it acts for the system",
  function* (takeLog) {
    const { call, client, payloadOf } = yield* start()
    const twin = db(Collection.make("tickets", ticketOptions))
    for (const [service, step] of [
      [OfNobody, ids],
      [OfNobody, bump("ada")],
      [OfStaff, ids],
      [OfNobody, twin.count()],
      [Run, asSystem(Staff.as({ id: "ada" })(ids))]
    ] as const) {
      assert.equal(yield* call(service, step), failed)
      assert.match(takeLog(), /cannot access tickets: no rule covers the caller.*asSystem/)
    }
    assert.equal(
      yield* tagOf(client.call(Public, payloadOf(ids)) as Effect.Effect<unknown>),
      refused
    )
    const nested = Guarded.run(payloadOf(ids))
    const all = asSystem(function* () {
      return yield* nested
    })
    const steps = Effect.all([all, nested, Me.as({ id: "bob" })(nested), ids])
    for (const service of [Look, Run])
      assert.deepEqual(yield* call(service, steps), ["ada,amy,bob", "ada,amy", "bob", "ada,amy"])
  }
)

test("[AC7] a nested query inside asSystem acts for the user that it is given", function* () {
  const { call, payloadOf } = yield* start()
  const nested = Look.run(payloadOf(ids))
  const bob = { id: "bob" }
  const steps = [Me.as(bob)(nested), Effect.provideService(nested, Me, bob), nested]
  assert.deepEqual(yield* call(Run, asSystem(Effect.all(steps))), ["bob", "bob", "ada,amy,bob"])
})

test("[AC7] a user that a handler names passes its lookups, unless the system names it", function* () {
  const { call, store } = yield* start()
  yield* store(sessions.delete("bob"))
  const asBob = Me.as({ id: "bob" })(ids)
  assert.deepEqual([yield* call(Look, asBob), yield* call(Look, asSystem(asBob))], [refused, "bob"])
})

onPostgres(test)(
  "[AC7] a live query follows the rules of a user that its handler names",
  function* () {
    const { client, live, store } = yield* start()
    const seen = yield* live(Guarded, Me.as({ id: "bob" })(ids))
    yield* Effect.all([
      client.synced!,
      store(seats.update("bob", { set: { orgs: ["a"] } })),
      client.synced!
    ])
    assert.deepEqual(seen, ["bob", "ada,amy"])
  }
)

test("[AC7] under tryAs a refusal is an error, and the mutation goes on", function* () {
  const { call, store } = yield* start()
  const tried = tagOf(Me.tryAs({ id: "ada" })(bump("amy")))
  assert.deepEqual(yield* call(Run, Effect.tap(tried, bump("ada"))), refused)
  assert.deepEqual(yield* store(tickets.distinct("_id", { n: 1 })), ["ada"])
})

const wrappers: Record<string, (step: Step) => Step> = { "Me.as": Me.as({ id: "ada" }), asSystem }
for (const [name, around] of Object.entries(wrappers))
  test(`[AC7] a node that is built inside ${name} gives that actor to no handler`, function* () {
    const { call } = yield* around(start()) as ReturnType<typeof start>
    assert.equal(yield* call(OfNobody, ids), failed)
  })

test("[AC7] asSystem keeps the types of a function that it wraps", function* () {
  const { call } = yield* start()
  const countOf = Effect.fnUntraced(function* (org: string) {
    return yield* tickets.count({ org })
  }, asSystem)
  const count: Effect.Effect<number, never, DbRead> = countOf("b")
  assert.equal(yield* call(Look, count), 1)
})

test("[AC7] a user that code makes has to fit its schema", function* () {
  const { call, payloadOf } = yield* startWith(
    Tickets.rules(Me, { read: ({ id }) => Effect.succeed({ by: id }) })
  )
  const asFilter = Me.as({ id: { $ne: "" } as never })
  for (const step of [ids, Look.run(payloadOf(ids))])
    assert.equal(yield* call(Look, asSystem(asFilter(step))), refused)
})

test("[AC7] another kind of user also narrows a nested query", function* () {
  const { call, payloadOf } = yield* startWith(
    Tickets.rules(Me, { read: inOrgs }),
    Tickets.rules(Staff, { read: ({ id }) => Effect.succeed({ by: id }) })
  )
  assert.equal(yield* call(Look, Staff.as({ id: "amy" })(Look.run(payloadOf(ids)))), "amy")
})

test("[AC7] rules for an optional user also serve a guest, and without write nobody writes", function* () {
  const { call, client, payloadOf } = yield* startWith(
    Tickets.rules(Me.optional, {
      read: (user) => Effect.succeed(Option.isSome(user) ? {} : { org: "b" })
    })
  )
  assert.equal(yield* client.call(Public, payloadOf(ids)), "bob")
  assert.equal(yield* call(Look, ids), "ada,amy,bob")
  assert.equal(yield* call(Run, bump("ada")), refused)
})

onPostgres(test)(
  "[AC4] a denied write ends the mutation even if it is caught, also for a retry",
  function* (takeLog) {
    const { call, store } = yield* start()
    const both = Effect.andThen(bump("ada"), Effect.ignoreCause(bump("amy")))
    const attempt = call(Run, both, "ada", { idempotencyKey: "k" })
    assert.deepEqual([yield* attempt, yield* attempt], [refused, refused])
    assert.equal(yield* store(tickets.count({ n: 0 })), 3)
    assert.notInclude(takeLog(), "failed (")
  }
)

onPostgres(test)("[AC4] a taken key does not name a hidden document", function* () {
  const { call } = yield* start()
  const holderOf = (code: string) =>
    call(
      Run,
      Effect.map(Effect.flip(tickets.add({ org: "a", n: 0, by: "ada", code })), ({ id }) => id)
    )
  assert.deepEqual([yield* holderOf("amy"), yield* holderOf("bob")], ["amy", "(hidden)"])
})

onPostgres(test)(
  "[AC4] a forbidden write is refused whether its keys are taken or not",
  function* () {
    const { call } = yield* start()
    const foreign = { org: "b", n: 0, by: "bob" }
    for (const key of ["bob", "free"])
      for (const write of [
        tickets.add({ ...foreign, code: key }),
        tickets.update("ada", { set: { ...foreign, code: key } }),
        tickets.update(key, { set: { ...foreign, code: "amy" } }, { upsert: true }),
        tickets.updateAll({ _id: key }, { set: foreign }, { upsert: true })
      ])
        assert.equal(yield* call(Run, tagOf<unknown, any, any>(write)), refused)
    const allowed = tickets.update("ada", { set: { code: "bob" } })
    assert.equal(yield* call(Run, tagOf(allowed)), "DuplicateKey")
  }
)

for (const [what, change] of [
  ["its user has left", seats.update("ada", { set: { orgs: [] } })],
  ["its document has moved", tickets.update("ada", { set: { org: "b" } })]
] as const)
  onPostgres(test)(`[AC4] a write does not commit after ${what}`, function* () {
    const { call, store } = yield* start()
    const overtake = yield* once(store(change))
    assert.equal(yield* call(Run, Effect.tap(tagOf(bump("ada")), overtake)), "DocumentNotFound")
  })

onPostgres(test)(
  "[AC5] a rule runs once for a run, and again after that has written what it reads",
  function* () {
    let runs = 0
    const read = (user: { id: string }) => (runs++, Effect.andThen(Effect.yieldNow, inOrgs(user)))
    const { call } = yield* startWith(Tickets.rules(Me, { read, write: inOrgs }))
    const crowd = call(Look, Effect.replicateEffect(ids, 20, { concurrency: 20 }))
    yield* crowd
    runs = 0
    yield* crowd
    assert.equal(runs, 1)
    const join = seats.update("ada", { push: { orgs: "b" } })
    const steps = [bump("ada"), join, bump("bob")].map((step) => Effect.andThen(step, ids))
    assert.deepEqual(yield* call(Run, Effect.all(steps)), ["ada,amy", "ada,amy,bob", "ada,amy,bob"])
    assert.equal(runs, 3)
  }
)

onPostgres(test)(
  "[AC6] users with one filter share a run, and a write runs no query of another tenant",
  function* () {
    let runs = 0
    const drafts = Collection.make("drafts", ticketOptions).rules(Me, {
      read: ({ id }) => Effect.succeed({ by: id })
    })
    const { client, live, store } = yield* startWith(drafts, Tickets.rules(Me, { read: inOrgs }))
    const counted = Effect.suspend(() => (runs++, ids))
    const views = yield* Effect.forEach(["ada", "amy", "bob"], (id) => live(Guarded, counted, id))
    yield* Effect.andThen(live(Look, counted, "bob"), client.synced!)
    runs = 0
    yield* Effect.andThen(store(tickets.delete("amy")), client.synced!)
    assert.equal(runs, 1)
    // At no version may amy see the new ticket.
    const move = Effect.andThen(
      seats.update("amy", { set: { orgs: ["b"] } }),
      tickets.add({ _id: "new", org: "a", n: 0 })
    )
    yield* Effect.andThen(store(move), client.synced!)
    yield* Effect.andThen(store(seats.delete("bob")), client.synced!)
    assert.deepEqual(views, [
      ["ada,amy", "ada", "ada,new"],
      ["ada,amy", "ada", "bob"],
      ["bob", refused]
    ])
  }
)

onPostgres(test)(
  "[AC6] a shared handler may begin to use a collection with rules later",
  function* () {
    const { client, live, store } = yield* start()
    const later = Effect.flatMap(seats.count(), (count) =>
      count > 3 ? Effect.ignoreCause(ids).pipe(Effect.andThen(ids)) : Effect.succeed("closed")
    )
    const views = [yield* live(Guarded, later), yield* live(Guarded, later, "bob")]
    yield* Effect.all([client.synced!, store(seats.add({ orgs: [] })), client.synced!])
    assert.deepEqual(views, [
      ["closed", "ada,amy"],
      ["closed", "bob"]
    ])
  }
)

onPostgres(test)(
  "[AC8] no client passes by the rules, unless it acts for the system",
  function* (takeLog) {
    const { call, client } = yield* start()
    assert.equal(yield* tagOf(client.collection(Tickets).count()), refused)
    const uses: ReadonlyArray<(own: typeof client) => Effect.Effect<unknown, unknown>> = [
      (own) => Stream.runHead(own.collection(Tickets).live({})),
      (own) => own.collection(Tickets).update("bob", { inc: { n: 1 } }),
      (own) => own.collection(Tickets).addAll([{ org: "b", n: 1 }]),
      (own) => own.transaction((tx) => tx.collection(Tickets).get("bob")),
      (own) => own.transaction((tx) => tx.collection(Tickets).add({ org: "b", n: 1 }))
    ]
    for (const use of uses) {
      const step = Effect.as(Client.use(use as never), "done")
      assert.equal(yield* call(Plain, step), failed, `${use}`)
      assert.include(takeLog(), "Plain uses tickets through a client")
      assert.equal(yield* call(PlainOpen, step), failed, `${use}`)
      assert.include(takeLog(), "PlainOpen cannot access tickets through a client")
      assert.equal(yield* call(Plain, asSystem(step)), "done")
    }
    const count = Client.use((own) => own.documents.count("tickets"))
    assert.deepEqual([yield* call(Plain, count), yield* call(PlainOpen, count)], [2, failed])
    const lost = Client.use((own) =>
      Effect.promise(() => Effect.runPromise(own.documents.count("tickets")))
    )
    assert.equal(yield* call(Plain, asSystem(lost)), failed)
    assert.include(takeLog(), "such as a callback of a promise")
    assert.equal(
      yield* call(
        Plain,
        Client.use((own) => own.collection(Seats).count())
      ),
      3
    )
  }
)

test("[AC9] a rule that returns no proper filter shows nothing, and the log has the cure", function* (takeLog) {
  let value: any = false
  const { call } = yield* startWith(Tickets.rules(Me, { read: () => Effect.succeed(value) }))
  assert.equal(yield* call(Look, ids), "")
  for (const [wrong, words] of [
    [undefined, "undefined; return a filter"],
    [true, "true; return a filter"],
    [[], "an empty list"],
    [Option.none(), "Option.none"],
    [inOrgs({ id: "ada" }), "an Effect that was not yielded"],
    [{ org: undefined }, 'a filter that is wrong at "org"'],
    [{ org: null }, 'null for "org"'],
    [{ $or: [{ by: "ada" }, { org: null }] }, 'null for "org"'],
    [{ org: { $in: seats.find() } }, "a filter that is wrong"],
    [{ $or: [{ orgg: { $ne: "b" } }] }, 'a filter on "orgg"']
  ]) {
    value = wrong
    assert.equal(yield* call(Look, tickets.getOrFail("bob")), failed)
    assert.include(takeLog(), `the rule read of tickets returned ${words}`)
  }
  for (value of [{ org: { $eq: null } }, { $or: [] }]) assert.equal(yield* call(Look, ids), "")
})

onPostgres(test)("[AC4] a write cannot move a document out of its user's sight", function* () {
  const { call } = yield* startWith(
    Tickets.rules(Me, { read: inOrgs, write: () => Effect.succeed({}) })
  )
  assert.equal(yield* call(Run, tickets.update("ada", { set: { org: "b" } })), refused)
  assert.isNull(yield* call(Run, bump("ada")))
})

test("[AC8] a client that the database refuses learns which option admits it", function* () {
  const { client } = yield* start()
  const direct = client.collection(Tickets)
  for (const step of [direct.count(), direct.alter])
    assert.include(yield* refusalOf(step), "the option database: (caller) =>")
})

const read = inOrgs
for (const [words, starting] of [
  ["two sets of rules", startWith(Tickets.rules(Me, { read }), Tickets.rules(Me, { read }))],
  ["write is for every kind", startWith(Tickets.rules(Me, { read, delete: read } as any))],
  ["the rule read of tickets is a generator", startWith(Tickets.rules(Me, { write: read } as any))],
  ["need a user", startWith((Tickets.rules as any)({ read }))],
  ["tickets has rules, which this node lacks", start(lookup, { collections: [] })]
] as const)
  test(`[AC9] a slip is refused by name: ${words}`, function* (takeLog) {
    assert.include((yield* refusalOf(starting)) + takeLog(), words)
  })
