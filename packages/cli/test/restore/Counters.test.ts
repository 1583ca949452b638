/** A restore rewinds no counter from which a document that stays has taken its number. */
// @module-tag long
import { Collection, db } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Option, Schema } from "effect"
import { newFolder } from "../../../harness/newFolder.ts"
import { startNode } from "../inProcess.ts"

const { Int, Literals, NullOr, optionalKey, String: _id, Struct } = Schema

class Tenants extends Collection.make("tenants", {
  document: Struct({ _id, last: Int, name: optionalKey(_id) })
}) {}
class Numbers extends Collection.make("numbers", { document: Struct({ _id, n: Int }) }) {}

interface Kind {
  readonly fields: Schema.Struct.Fields
  /** What a new invoice has, and its later updates. */
  readonly steps?: ReadonlyArray<object>
  readonly isDue: (after: any, before: any) => boolean | Effect.Effect<boolean, never, any>
  /** The invoices in the backup. */
  readonly first?: ReadonlyArray<string>
  readonly numbered?: (n: number) => object
}

const optional: Kind = { fields: { n: optionalKey(Int) }, isDue: ({ n }) => !n }
const status = Literals(["draft", "sent", "paid"])
const lifecycle = [{ status: "draft" }, { status: "sent" }, { status: "paid" }]

const kinds: Record<string, Kind> = {
  optional,
  "nested text": {
    fields: { head: Struct({ code: NullOr(Schema.NonEmptyString) }) },
    steps: [{ head: { code: null } }],
    isDue: ({ head }) => head.code === null,
    numbered: (n) => ({ head: { code: `INV-${n}` } })
  },
  "past status": {
    fields: { n: optionalKey(Int), status },
    steps: lifecycle,
    isDue: (after) => !after.n && after.status === "sent"
  },
  "value that the schema does not reveal": {
    fields: { code: _id },
    steps: [{ code: "unnumbered" }],
    isDue: ({ code }) => code === "unnumbered",
    numbered: (n) => ({ code: `INV-${n}` })
  },
  "move to another tenant": { ...optional, steps: [{}, { tenant: "b" }] },
  "other collection": {
    fields: {},
    isDue: (after) => Effect.map(db(Numbers).get(after._id), Option.isNone),
    numbered: () => ({})
  }
}

/** The backup has the tenants "a" and "b", each with one invoice. A tenant holds the counter of its invoices. */
const start = Effect.fnUntraced(function* (kind: Kind) {
  const { fields, isDue, numbered = (n) => ({ n }), steps = [{}] } = kind
  const Invoices: any = Collection.make("invoices", {
    document: Struct({ _id, tenant: _id, ...fields }) as never,
    references: { tenant: { to: Tenants, onDelete: "cascade" } } as never,
    triggers: ["number"]
  })
  const trigger = Invoices.trigger("number", function* ({ after, before, id }: any) {
    const due = after && isDue(after, before)
    if (!(Effect.isEffect(due) ? yield* due : due)) return
    const n = (yield* db(Tenants).getOrFail(after.tenant)).last + 1
    yield* db(Tenants).update(after.tenant, { set: { last: n } })
    if (Effect.isEffect(due)) yield* db(Numbers).add({ _id: id, n })
    else yield* db(Invoices).update(id, { set: numbered(n) } as never)
  })
  const node = yield* startNode({ collections: [Tenants, Numbers, Invoices] }, trigger)
  const file = `${yield* newFolder}/backup`
  const invoice = (id: string) =>
    Effect.forEach(steps, (step, at) =>
      node.succeed(
        at === 0
          ? `db add invoices ${JSON.stringify({ _id: id, tenant: id[0], ...step })}`
          : `db update invoices ${id} ${JSON.stringify(step)}`
      )
    )
  for (const id of ["a", "b"]) yield* node.succeed(`db add tenants {"_id":"${id}","last":0}`)
  for (const id of kind.first ?? ["a1", "b1"]) yield* invoice(id)
  yield* node.succeed(`backup ${file}`)
  const counters = Effect.map(node.json("db find tenants"), (all) => all.map(({ last }) => last))
  return { ...node, counters, file, invoice, restore: `restore ${file}` }
})

const derived =
  /may have written last of "a" of tenants for a change of "\w+" of invoices .* nothing was restored.*--rewind tenants/

for (const [name, kind] of Object.entries(kinds))
  it.live(`[BK42] a counter is not rewound while a newer invoice stays: ${name}`, () =>
    Effect.gen(function* () {
      const { counters, error, invoice, restore, succeed } = yield* start(kind)
      yield* invoice("a2")
      for (const flags of [
        "--collection tenants --on-conflict replace",
        "--collection tenants --field last --yes",
        `--collection tenants --filter {"_id":"a"} --yes`,
        "--all --on-conflict replace"
      ])
        assert.match(yield* error(`${restore} ${flags}`), derived, flags)
      assert.deepEqual(yield* counters, [2, 1])
      yield* succeed(`${restore} --all --filter {} --drop --yes`)
      assert.deepEqual(yield* counters, [1, 1])
    })
  )

it.live("[BK42] the counter of another tenant is restored, and so is another field", () =>
  Effect.gen(function* () {
    const { counters, invoice, json, restore, succeed } = yield* start(optional)
    yield* Effect.all([invoice("a2"), succeed(`db update tenants a {"name":"x"}`)])
    for (const mistake of [`update tenants b {"last":9}`, "delete tenants b"]) {
      yield* succeed(`db ${mistake}`)
      yield* succeed(`${restore} --collection tenants --filter {"_id":"b"} --yes`)
      assert.deepEqual(yield* counters, [2, 1])
    }
    yield* succeed(`${restore} --collection tenants --field name --yes`)
    assert.deepEqual(yield* json("db get tenants a"), [{ _id: "a", last: 2 }])
  })
)

it.live(
  "[BK42] --rewind restores a counter for which the change that stays has taken no number",
  () =>
    Effect.gen(function* () {
      const fields = { ...optional.fields, note: optionalKey(_id) }
      const { counters, error, restore, succeed } = yield* start({ ...optional, fields })
      yield* succeed(`db update invoices a1 {"note":"x"}`)
      yield* succeed(`db update tenants a {"last":9}`)
      const line = `${restore} --collection tenants --on-conflict replace`
      assert.match(yield* error(line), derived)
      assert.match(yield* error(`${line} --rewind tenant`), /has no such collection/)
      yield* succeed(`${line} --rewind tenants`)
      assert.deepEqual(yield* counters, [1, 1])
    })
)

it.live("[BK42] with a backup that has no record of outputs, every field is in doubt", () =>
  Effect.gen(function* () {
    const { error, file, invoice, restore, succeed } = yield* start(optional)
    const origin = yield* startNode()
    yield* origin.succeed(`db add tenants {"_id":"b","last":1}`)
    yield* origin.succeed(`backup ${file}-old`)
    yield* succeed(`db update tenants b {"name":"x"}`)
    yield* invoice("a2")
    const flags = "--collection tenants --field name --yes"
    const doubt = /name of "b" .*has no record of what they write.*--rewind tenants/
    assert.match(yield* error(`${restore}-old ${flags}`), doubt)
    yield* succeed(`${restore} ${flags}`)
  })
)

it.live("[BK42] [BK43] a new cloud protects the counter of the backup that it has got", () =>
  Effect.gen(function* () {
    const { file, invoice, succeed } = yield* start({ ...optional, first: [] })
    yield* Effect.andThen(invoice("a2"), succeed(`backup ${file}-later`))
    const other = yield* start({ ...optional, first: [] })
    const later = `restore ${file}-later --on-conflict replace --collection invoices`
    assert.match(yield* other.error(`${later} --dry-run`), /last of "a" of tenants is lower than/)
    yield* other.succeed(`${later} --collection tenants`)
    const earlier = `restore ${file} --collection tenants --on-conflict replace`
    assert.match(yield* other.error(earlier), derived)
    assert.deepEqual(yield* other.counters, [1, 0])
  })
)

const ways = {
  updates: (last: number) => db(Tenants).update("a", { set: { last } }),
  "deletes and adds": (last: number) =>
    Effect.andThen(db(Tenants).delete("a"), db(Tenants).add({ _id: "a", last }))
}

for (const [way, count] of Object.entries(ways))
  it.live(
    `[BK42] a cart that is gone has taken a number, from a trigger that ${way} the counter`,
    () =>
      Effect.gen(function* () {
        class Carts extends Collection.make("carts", {
          document: Struct({ _id }),
          triggers: ["pay"]
        }) {}
        const trigger = Carts.trigger("pay", function* ({ after, id }) {
          if (!after) return
          const n = (yield* db(Tenants).getOrFail("a")).last + 1
          yield* Effect.andThen(count(n), db(Numbers).add({ _id: id, n }))
        })
        const node = yield* startNode({ collections: [Tenants, Numbers, Carts] }, trigger as never)
        const file = `${yield* newFolder}/backup`
        for (const line of [
          `db add tenants {"_id":"a","last":0}`,
          `backup ${file}`,
          `db add carts {"_id":"c"}`,
          "db delete carts c"
        ])
          yield* node.succeed(line)
        const line = `restore ${file} --collection tenants --on-conflict replace`
        assert.match(
          yield* node.error(line),
          /last of "a" of tenants for a change of "c" of numbers/
        )
      })
  )

it.live("[BK42] a voucher that a newer order has taken does not become free again", () =>
  Effect.gen(function* () {
    class Vouchers extends Collection.make("vouchers", {
      document: Struct({ _id, isUsed: Schema.Boolean })
    }) {}
    class Orders extends Collection.make("orders", {
      document: Struct({ _id, voucher: optionalKey(_id) }),
      triggers: ["take"]
    }) {}
    const trigger = Orders.trigger("take", function* ({ after, id }) {
      if (!after || after.voucher) return
      const free = yield* db(Vouchers).findOneAndUpdate(
        { isUsed: false },
        { set: { isUsed: true } }
      )
      if (Option.isSome(free)) yield* db(Orders).update(id, { set: { voucher: free.value._id } })
    })
    const node = yield* startNode({ collections: [Vouchers, Orders] }, trigger as never)
    const file = `${yield* newFolder}/backup`
    for (const id of ["v", "w"])
      yield* node.succeed(`db add vouchers {"_id":"${id}","isUsed":false}`)
    yield* Effect.all([node.succeed(`backup ${file}`), node.succeed("db add orders {}")])
    const line = `restore ${file} --collection vouchers --on-conflict replace`
    assert.match(yield* node.error(line), /may have written isUsed of "v" of vouchers/)
  })
)
