/** What the queries and mutations do. */
import { db } from "distri"
import { DateTime, Effect, Option } from "effect"
import {
  Census,
  Feed,
  History,
  Join,
  Leave,
  Me,
  MyRooms,
  NameInUse,
  NoModerator,
  NotInRoom,
  Post,
  Rename,
  Type
} from "./api.ts"
import { Messages, People, Rooms, Seats, Typists } from "./model.ts"

/** The caller's seat in a room. The mutations call it, and the queries have it as their guard. */
const mySeat = Effect.fnUntraced(function* ({ room }: { readonly room: string }) {
  const me = yield* Me
  const seat = yield* db(Seats).get(`${room}/${me.id}`)
  if (Option.isNone(seat)) return yield* new NotInRoom()
  return seat.value
})

export const rename = Rename.toLayer(function* (name) {
  const me = yield* Me
  yield* db(People)
    .update(me.id, { set: { name } }, { upsert: true })
    .pipe(Effect.catchTag("DuplicateKey", () => new NameInUse()))
})

/** Also creates the person and the room, if they are new. */
export const join = Join.toLayer(function* ({ room }) {
  const { id } = yield* Me
  yield* db(People).update(id, { setOnInsert: { name: `@${id}` } }, { upsert: true })
  yield* db(Rooms).update(room, { setOnInsert: { messages: 0 } }, { upsert: true })
  yield* db(Seats).replace({ _id: `${room}/${id}`, room, person: id }, { upsert: true })
})

export const leave = Leave.toLayer(function* (payload) {
  const seat = yield* mySeat(payload)
  yield* db(Seats).delete(seat._id)
})

/** The mark expires by itself, unless the next call renews it. */
export const type = Type.toLayer(function* (payload) {
  const { _id, room } = yield* mySeat(payload)
  const now = yield* DateTime.now
  const until = DateTime.toDate(DateTime.addDuration(now, "1500 millis"))
  yield* db(Typists).replace({ _id, room, until }, { upsert: true })
})

/** A mutation is a transaction, so two posts cannot get one number. */
export const post = Post.toLayer(function* ({ room, text }) {
  const { person } = yield* mySeat({ room })
  const { messages } = yield* db(Rooms).getOrFail(room)
  const number = messages + 1
  yield* db(Rooms).update(room, { set: { messages: number } })
  yield* db(Messages).add({ room, number, author: person, text })
  yield* db(People).update(person, { inc: { posts: 1 } })
  return number
})

export const feedLength = 10

/** The guard runs for each user. All users that pass it share one run of the handler. */
export const feed = Feed.toLayer(mySeat, function* ({ room }) {
  const latest = yield* db(Messages).find({
    filter: { room },
    sort: [["number", -1]],
    limit: feedLength
  })
  const rows = []
  for (const { author, number, text } of latest) {
    const { name } = yield* db(People).getOrFail(author)
    rows.push({ number, text, author: name })
  }
  return rows
})

export const history = History.toLayer(mySeat, function* ({ cursor, room }) {
  return yield* db(Messages).page({ filter: { room }, sort: [["number", -1]], limit: 50, cursor })
})

export const myRooms = MyRooms.toLayer(function* () {
  const me = yield* Me
  const seats = yield* db(Seats).find({ filter: { person: me.id } })
  const rooms = []
  for (const { room } of seats) {
    const [latest] = yield* Feed.run({ room })
    const typing = yield* db(Typists).count({ room })
    rooms.push({ room, latest: latest ?? null, typing })
  }
  return rooms
})

export const census = Census.toLayer(function* () {
  const me = yield* Me
  if (!me.isModerator) return yield* new NoModerator()
  return yield* db(Seats).aggregate({ groupBy: "room", fields: { people: { $count: {} } } })
})
