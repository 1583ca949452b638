import { Collection, db } from "distri"
import { DateTime, Effect, Option, Schema } from "effect"

export class Wallets extends Collection.make("wallets", {
  document: Schema.Struct({ _id: Schema.String, cents: Schema.Int }),
  open: true
}) {}

export class Transfers extends Collection.make("transfers", {
  document: Schema.Struct({
    _id: Schema.String,
    from: Schema.String,
    to: Schema.String,
    cents: Schema.Natural
  }),
  open: true
}) {}

export class Players extends Collection.make("players", {
  document: Schema.Struct({ _id: Schema.String, best: Schema.Int }),
  indexes: [{ name: "best", keys: ["best"] }],
  open: true
}) {}

export class Locks extends Collection.make("locks", {
  document: Schema.Struct({ _id: Schema.String, owner: Schema.String, until: Schema.Date }),
  expires: "until",
  open: true
}) {}

export const pay = Effect.fnUntraced(function* (transfer: Collection.Type<typeof Transfers>) {
  const { _id, cents, from, to } = transfer
  const earlier = yield* db(Transfers).get(_id)
  if (Option.isSome(earlier)) return

  yield* db(Wallets).update(from, { inc: { cents: -cents } }, { if: { cents: { $gte: cents } } })
  yield* db(Wallets).update(to, { inc: { cents } })
  yield* db(Transfers).add(transfer)
})

export const record = (player: string, score: number) =>
  db(Players).update(player, { max: { best: score } }, { upsert: true })

export const topTen = db(Players).find({ sort: [["best", -1]], limit: 10 })

export const playersAhead = (score: number) => db(Players).count({ best: { $gt: score } })

export const acquire = (name: string, owner: string) => {
  const lease = { set: { owner }, currentDate: { until: "30 seconds" } } as const
  return db(Locks).update(name, lease, { upsert: true, if: { owner } })
}

export const release = (name: string, owner: string) => db(Locks).deleteOne({ _id: name, owner })

export class Sales extends Collection.make("sales", {
  document: Schema.Struct({ _id: Schema.String, week: Schema.String, cents: Schema.Int }),
  indexes: [{ name: "week", keys: ["week"] }],
  open: true
}) {}

export const addSale = Effect.fnUntraced(function* (cents: number) {
  const now = DateTime.setZoneNamedUnsafe(yield* DateTime.now, "Europe/Oslo")
  const monday = DateTime.startOf(now, "week", { weekStartsOn: 1 })
  yield* db(Sales).add({ week: DateTime.formatIsoDate(monday), cents })
})

export const salesByWeek = (since: string) =>
  db(Sales).aggregate({
    filter: { week: { $gte: since } },
    groupBy: "week",
    fields: { sales: { $count: {} }, cents: { $sum: "cents" } }
  })
