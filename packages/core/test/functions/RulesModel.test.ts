/**
 * Draws rules, users, and every kind of read and write of `db`. Each must end as in a collection without rules that
 * holds only what the user may see.
 */
// @module-tag long
import { assert } from "@effect/vitest"
import { Effect, Layer, Random } from "effect"
import { asSystem, Collection, db } from "../../src/index.ts"
import { settle } from "./liveCloud.ts"
import {
  Guarded,
  Look,
  lookup,
  Me,
  OfNobody,
  Run,
  seats,
  start,
  type Step,
  test,
  ticketOptions,
  Tickets,
  tickets
} from "./tenants.ts"
import { tagged, tagsOfSeed } from "../../../harness/tags.ts"

type Ticket = Collection.Type<typeof Tickets>
type Seat = { readonly _id: string; readonly orgs: ReadonlyArray<string> }
type Pick = <A>(...choices: ReadonlyArray<A>) => A
type Use = (collection: any) => Step

const model = db(Collection.make("model", { ...ticketOptions, open: true }))
const users = ["ada", "amy", "bob"]

/** Each as a filter, and as a predicate. */
const rules: ReadonlyArray<(seat: Seat) => readonly [any, (ticket: Ticket) => boolean]> = [
  ({ orgs }) => [{ org: { $in: orgs } }, ({ org }) => orgs.includes(org)],
  ({ orgs: [first] }) => [first !== undefined && { org: first }, ({ org }) => org === first],
  ({ _id }) => [{ by: _id }, ({ by }) => by === _id],
  ({ _id, orgs }) => [
    { $or: [{ by: _id }, { org: { $in: orgs } }] },
    ({ by, org }) => by === _id || orgs.includes(org)
  ],
  ({ _id }) => [{ by: { $ne: _id }, n: { $lt: 3 } }, ({ by, n }) => by !== _id && n < 3],
  () => [{ _id: { $gt: "2" } }, ({ _id }) => _id > "2"],
  () => [{}, () => true]
]

const drawTicket = (pick: Pick): Ticket => ({
  _id: pick(..."0123456789"),
  org: pick("a", "b"),
  n: pick(0, 1, 2, 3),
  ...pick({}, { by: pick(...users) }, { by: pick(...users) })
})

const drawQuery = (pick: Pick) => {
  const { _id, n, org } = drawTicket(pick)
  return {
    filter: pick<any>(
      {},
      { org },
      { _id },
      { n: { $gte: n } },
      { org, n },
      { $or: [{ org }, { n }] },
      { $nor: [{ org }] }
    ),
    sort: pick<any>([], [["n", -1]], [["by", 1]])
  }
}

const drawReads = (pick: Pick): Record<string, Use> => {
  const [{ _id }, { filter, sort }] = [drawTicket(pick), drawQuery(pick)]
  const query = { filter, sort, skip: pick(0, 1), limit: pick(1, 2, 9) }
  return {
    get: (it) => it.get(_id),
    getOrFail: (it) => it.getOrFail(_id),
    find: (it) => it.find(query),
    page: Effect.fnUntraced(function* (it) {
      const first: any = yield* it.page({ ...query, total: true })
      return [first, yield* it.page({ ...query, cursor: first.next })]
    }) as Use,
    count: (it) => it.count(filter),
    aggregate: (it) => it.aggregate({ filter, groupBy: "org", fields: { sum: { $sum: "n" } } }),
    distinct: (it) => it.distinct("org", filter)
  }
}

/** `matches` selects what it may change, and `adds` has the ids that it takes if nothing matches. */
interface Write {
  readonly use: Use
  readonly matches?: object
  readonly adds?: ReadonlyArray<string>
  /** The documents of an insert, which the rules test even if their ids are taken. */
  readonly inserts?: ReadonlyArray<Ticket>
}

const drawWrites = (pick: Pick): Record<string, Write> => {
  const [ticket, other, query] = [drawTicket(pick), drawTicket(pick), drawQuery(pick)]
  const { _id, ...fields } = ticket
  const upsert = pick(false, false, true)
  const { filter, sort } = upsert ? { ...query, filter: { _id } } : query
  const changes = upsert
    ? { set: fields }
    : pick<object>({ inc: { n: 1 } }, { set: { org: other.org } }, { unset: ["by"] })
  const guard = pick({}, { if: { n: { $gt: 1 } } })
  const returning = pick("before", "after")
  const [byId, first, all] = [{ filter: { _id } }, { filter, sort, limit: 1 }, { filter }]
  const adds = upsert ? [_id] : []
  return {
    add: { use: (it) => it.add(ticket), adds: [_id], inserts: [ticket] },
    addAll: {
      use: (it) => it.addAll([ticket, other]),
      adds: [_id, other._id],
      inserts: [ticket, other]
    },
    update: { use: (it) => it.update(_id, changes, { ...guard, upsert }), matches: byId, adds },
    replace: { use: (it) => it.replace(ticket, { ...guard, upsert }), matches: byId, adds },
    delete: { use: (it) => it.delete(_id, guard), matches: byId },
    updateOne: {
      use: (it) => it.updateOne(filter, changes, { sort, upsert }),
      matches: first,
      adds
    },
    updateAll: { use: (it) => it.updateAll(filter, changes, { upsert }), matches: all, adds },
    findOneAndUpdate: {
      use: (it) => it.findOneAndUpdate(filter, changes, { sort, upsert, returning }),
      matches: first,
      adds
    },
    deleteOne: { use: (it) => it.deleteOne(filter, { sort }), matches: first },
    findOneAndDelete: { use: (it) => it.findOneAndDelete(filter, { sort }), matches: first },
    deleteAll: { use: (it) => it.deleteAll(filter), matches: all }
  }
}

const toJson = (value: unknown) =>
  JSON.parse(JSON.stringify(value ?? null).replaceAll("model", "tickets"))
const outcomeOf = (step: Step) =>
  Effect.match(step, { onSuccess: toJson, onFailure: (error) => toJson(`${error}`) })
const textOf = ({ _id, by, n, org }: Ticket) => `${_id} ${org} ${n} ${by}`

/** Fills the model for a user. */
const show = Effect.fnUntraced(function* (id: string, read: (typeof rules)[0]) {
  const seat = yield* seats.getOrFail(id)
  const all = yield* asSystem(tickets.find())
  const visible = all.filter(read(seat)[1])
  yield* model.deleteAll({})
  for (const each of visible) yield* model.add(each)
  return { all, seat, hidden: all.filter((each) => !visible.includes(each)) }
})

/** The outcome of a write, and all tickets after it. */
const predict = Effect.fnUntraced(function* (
  id: string,
  [read, write]: typeof rules,
  { adds, inserts = [], matches, use }: Write
) {
  const { all, hidden, seat } = yield* show(id, read!)
  const before = all.map(textOf)
  const matched = matches ? yield* model.find(matches) : []
  const outcome = yield* outcomeOf(use(model))
  const after = yield* model.find()
  const isHidden = (ticket: Ticket) => hidden.some(({ _id }) => _id === ticket._id)
  const written = after.filter((each) => isHidden(each) || !before.includes(textOf(each)))
  const touched = [...matched, ...inserts, ...written]
  if (!touched.every(read!(seat)[1]) || !touched.every(write!(seat)[1]))
    return ["NotAuthorized", before]
  const collides =
    inserts.length > 0 ? hidden.some(({ _id }) => adds?.includes(_id)) : after.some(isHidden)
  return collides ? ["taken", before] : [outcome, [...hidden, ...after].map(textOf).toSorted()]
})

const ruleOf =
  (rule: (typeof rules)[0]) =>
  ({ id }: { id: string }) =>
    Effect.map(seats.getOrFail(id), (seat) => rule(seat)[0])

const compare = Effect.fnUntraced(function* (seed: number) {
  const random = yield* Random.withSeed(Random.Random, seed)
  const pick: Pick = (...choices) =>
    choices[Math.floor(random.nextDoubleUnsafe() * choices.length)]!
  const read = rules[seed % rules.length]!
  const write = pick(read, pick(...rules))
  const { call, live, store } = yield* start(
    Layer.merge(lookup, Tickets.rules(Me, { read: ruleOf(read), write: ruleOf(write) }))
  )
  const readAll = () => {
    const uses = Object.values(drawReads(pick))
    const [ruled, plain] = [tickets, model].map((it) =>
      Effect.forEach(uses, (use) => outcomeOf(use(it)))
    )
    return {
      ruled: ruled!,
      expected: (id: string) => store(Effect.andThen(show(id, read), plain!))
    }
  }
  const followed = readAll()
  const views = yield* Effect.forEach(users, (id) =>
    Effect.forEach([Look, Guarded], (query) => live(query, followed.ruled, id))
  )
  const methods = Object.keys(drawWrites(pick))
  assert.sameMembers([...methods, ...Object.keys(drawReads(pick))], Object.keys(tickets))

  for (const method of [...methods, ...methods]) {
    const orgs = pick([], ["a"], ["b"], ["b", "a"])
    yield* store(
      Effect.andThen(
        tickets.replace(drawTicket(pick), { upsert: true }),
        seats.replace({ _id: pick(...users), orgs })
      )
    )
    const [id, writing, reading] = [pick(...users), drawWrites(pick)[method]!, readAll()]
    const [expected, after] = (yield* call(OfNobody, predict(id, [read, write], writing))) as any
    const actual = yield* call(Run, outcomeOf(writing.use(tickets)), id)
    if (expected === "taken") assert.match(`${actual}`, /^DuplicateKey/, method)
    else assert.deepEqual(actual, expected, method)
    assert.deepEqual(
      yield* store(Effect.map(tickets.find(), (all) => all.map(textOf))),
      after,
      method
    )
    assert.deepEqual(
      yield* call(pick<any>(Look, Guarded, Run), reading.ruled, id),
      yield* reading.expected(id)
    )
    const shown = yield* Effect.tap(followed.expected(id), settle)
    for (const seen of views[users.indexOf(id)]!) assert.deepEqual(seen.at(-1), shown)
  }
})

/** Each round of seeds has every rule once. */
const tagsOf = (seed: number) => {
  const round = Math.floor(seed / rules.length)
  return round === 0 ? [] : tagsOfSeed(round - 1)
}

for (let seed = 0; seed < 6 * rules.length; seed += 1)
  tagged(tagsOf(seed), test)(
    `[AC3] [AC4] [AC6] db behaves as if only the visible documents existed, seed ${seed}`,
    function* () {
      yield* compare(seed)
    }
  )
