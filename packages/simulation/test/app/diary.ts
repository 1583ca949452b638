/** A correct application whose values can change in place. It also stores and returns constants of its module. */
import {
  CloudNode,
  type CloudNodeOptions,
  Collection,
  db,
  Mutation,
  Query,
  Topic,
  User
} from "@distri/core"
import { date } from "@distri/store/value/Compare"
import { Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import type { Script } from "../../src/app/script/Script.ts"
import { runScript } from "../../src/app/runScript.ts"

const { String: Text, Struct } = Schema

export const constants = {
  tags: ["new"],
  welcome: { _id: "welcome", day: date(0), seal: new Uint8Array(4), extra: { a: [1] } },
  frozen: Object.freeze({ day: Object.freeze(date(1)), seal: new Uint8Array(4), extra: null })
}

class Me extends User.make("Me", Struct({ id: Text })) {}

const Tags = Schema.Array(Text).pipe(Schema.withDecodingDefaultKey(Effect.succeed(constants.tags)))
const Entry = Struct({
  _id: Text,
  day: Schema.Date,
  seal: Schema.Uint8Array,
  extra: Schema.Json
})
const ofDay = Struct({ day: Schema.Date, tags: Tags })

class Entries extends Collection.make("entries", { document: Entry, open: true }) {}
class Written extends Topic.make("Written", ofDay) {}

class Write extends Mutation.make("Write", { payload: ofDay, success: Entry, user: Me }) {}
class Since extends Query.make("Since", { payload: ofDay, success: Schema.Array(Entry) }) {}

const entries = db(Entries)

const write = Write.toLayer(function* (payload) {
  const welcome = entries.replace(constants.welcome, { upsert: true })
  yield* Effect.andThen(welcome, welcome)
  yield* entries.addAll([{ ...constants.frozen, day: payload.day }].values())
  yield* Written.publish(payload)
  return constants.welcome
})
const since = Since.toLayer(({ day }) => entries.find({ filter: { day: { $gte: day } }, limit: 5 }))
const echo = Written.consume("echo", () => entries.add(constants.frozen))

export const diary = (options: CloudNodeOptions) =>
  echo.pipe(
    Layer.provideMerge(
      CloudNode.layer(RpcGroup.make(Write, Since), { ...options, collections: [Entries] })
    ),
    Layer.provide([write, since])
  )

const payload = { day: "1970-01-01T00:00:00.000Z" }
const [writing, reading] = [
  { call: "Write", user: { id: "ada" }, payload },
  { call: "Since", payload }
]
const steps: Script["steps"] = [writing, reading, { ...reading, live: true }, writing]

/** What the check finds in a few calls. The first mutation runs twice, since it has to create a collection. */
export const finding = Effect.map(
  runScript(diary, {}, { seed: 1, nodes: 1, steps }),
  (outcome) => outcome.finding && `${outcome.finding.rule}: ${outcome.finding.detail}`
)
