/** Keeps each player's best score and last games. */
import { Client, Collection } from "distri"
import { Effect, Schema } from "effect"
import * as assert from "node:assert/strict"

class Players extends Collection.make("players", {
  document: Schema.Struct({ _id: Schema.String, best: Schema.Int, last: Schema.Array(Schema.Int) }),
  indexes: [{ name: "best", keys: ["best"] }]
}) {}

export const leaderboard = Effect.gen(function* () {
  const players = (yield* Client).collection(Players)
  yield* players.create

  const record = (player: string, score: number) =>
    players.update(
      player,
      { max: { best: score }, push: { last: { $each: [score], $slice: -5 } } },
      { upsert: true }
    )
  const topTen = players.read({ sort: [["best", -1]] }, { limit: 10 })
  const rankOf = (score: number) =>
    Effect.map(players.count({ best: { $gt: score } }), (better) => better + 1)

  yield* Effect.all([record("ada", 90), record("ada", 40), record("bob", 70)])
  assert.deepEqual((yield* topTen).found[0]?.document, { _id: "ada", best: 90, last: [90, 40] })
  assert.equal(yield* rankOf(70), 2)
})
