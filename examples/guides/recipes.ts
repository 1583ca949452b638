import { Collection, db } from "distri"
import { Effect, Option, Schema } from "effect"

const { Int, String: _id, Struct } = Schema
const Wallets = Collection.make("wallets", { document: Struct({ _id, cents: Int }) })
const Transfers = Collection.make("transfers", {
  document: Struct({ _id, from: _id, to: _id, cents: Schema.Natural })
})
const Players = Collection.make("players", {
  document: Struct({ _id, best: Int }),
  indexes: [{ name: "best", keys: ["best"] }]
})
const Locks = Collection.make("locks", {
  document: Struct({ _id, owner: _id, until: Schema.Date }),
  expires: "until"
})

export const pay = Effect.fnUntraced(function* (transfer: Collection.Type<typeof Transfers>) {
  const { _id, cents, from, to } = transfer
  if (Option.isSome(yield* db(Transfers).get(_id))) return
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
