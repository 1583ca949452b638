/** Two clinics whose visits need a zone, a day and a free time that nobody can guess. */
import {
  CloudNode,
  type CloudNodeOptions,
  Collection,
  Database,
  db,
  Mutation,
  Query,
  User
} from "@distri/core"
import { DateTime, Effect, Layer, Option, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import type { CheckOptions } from "../../src/app/CheckOptions.ts"

const { Array: List, Date: Time, Int, String: Text, Struct } = Schema

export class Refused extends Schema.TaggedError<Refused>()("Refused", { message: Text }) {}
class Me extends User.make("Me", Struct({ id: Text })) {}

const stored = <F extends Schema.Struct.Fields>(fields: F) => ({
  document: Struct({ _id: Text, ...fields }),
  open: true
})
class Clinics extends Collection.make("clinics", stored({})) {}
class Seats extends Collection.make(
  "seats",
  stored({ clinicId: Text, userId: Text, role: Text })
) {}
class Rooms extends Collection.make(
  "rooms",
  stored({ clinicId: Text, name: Text, weekday: Int })
) {}
class Visits extends Collection.make(
  "visits",
  stored({ clinicId: Text, name: Text, start: Time })
) {}

const takes = <F extends Schema.Struct.Fields>(fields: F) => ({
  payload: Struct(fields),
  error: Refused
})
const zone = Text.annotate({ examples: ["Europe/Oslo"] }).check(Schema.isMaxLength(40))
const hours = Struct({ weekday: Int, minute: Int }).annotate({
  examples: [{ weekday: 2, minute: 617 }]
})
const day = Text.check(Schema.isPattern(/^\d{4}-\d\d-\d\d$/))

class DeleteClinic extends Mutation.make("DeleteClinic", {
  ...takes({ clinicId: Text }),
  user: Me
}) {}
class AddRoom extends Mutation.make("AddRoom", {
  ...takes({ clinicId: Text, name: Text, zone, hours }),
  user: Me
}) {}
class Free extends Query.make("Free", { ...takes({ roomId: Text, day }), success: List(Time) }) {}
class Visit extends Mutation.make("Visit", {
  ...takes({ clinicId: Text, roomId: Text, start: Time, name: Text }),
  user: Me.optional
}) {}
class FindVisits extends Query.make("FindVisits", {
  ...takes({ clinicId: Text, text: Text }),
  user: Me,
  success: List(Text)
}) {}
class Paid extends Mutation.make("Paid", takes({ receipt: Text })) {}

const refuse = (message: string) => Effect.fail(new Refused({ message }))
const roomOf = Effect.fnUntraced(function* (id: string) {
  return Option.getOrUndefined(yield* db(Rooms).get(id)) ?? (yield* refuse(`no room ${id}`))
})
const requireOwner = Effect.fnUntraced(function* (clinicId: string) {
  const seats = yield* db(Seats).count({ clinicId, userId: (yield* Me).id, role: "owner" })
  if (seats === 0) yield* refuse("not yours")
})
const startsOn = (weekday: number, text: string) =>
  Option.toArray(DateTime.make(`${text}T10:17:00Z`))
    .map(DateTime.toDate)
    .filter((start) => start.getUTCDay() === weekday)

const handlers = Layer.mergeAll(
  DeleteClinic.toLayer(function* ({ clinicId }) {
    yield* requireOwner(clinicId)
    yield* db(Seats).deleteAll({ clinicId })
    yield* db(Clinics).deleteAll({ _id: clinicId })
  }),
  AddRoom.toLayer(function* ({ clinicId, hours: { minute, weekday }, name, zone: given }) {
    yield* requireOwner(clinicId)
    if (given !== "Europe/Oslo" || minute !== 617) yield* refuse("closed")
    yield* db(Rooms).add({ clinicId, name, weekday })
  }),
  Free.toLayer((it) => Effect.map(roomOf(it.roomId), ({ weekday }) => startsOn(weekday, it.day))),
  Visit.toLayer(function* ({ clinicId, name, roomId, start }) {
    const room = yield* roomOf(roomId)
    const [free] = startsOn(room.weekday, start.toISOString().slice(0, 10))
    if (room.clinicId !== clinicId || free?.getTime() !== start.getTime()) yield* refuse("taken")
    yield* db(Visits).add({ clinicId, name, start })
  }),
  FindVisits.toLayer(({ clinicId, text }) => db(Visits).distinct("name", { clinicId, name: text })),
  Paid.toLayer(() => Effect.void)
)

const Api = RpcGroup.make(DeleteClinic, AddRoom, Free, Visit, FindVisits, Paid)
export const services = { AddRoom, DeleteClinic, FindVisits, Free, Visit }

export const clinic = (options: CloudNodeOptions) =>
  Layer.provide(
    CloudNode.layer(Api, { ...options, collections: [Clinics, Seats, Rooms, Visits] }),
    handlers
  )

/** Nobody else has a seat. */
const seats: Record<string, readonly [clinicId: string, role: string]> = {
  ada: ["north", "owner"],
  bob: ["south", "owner"],
  cleo: ["north", "nurse"]
}

export const signUp: NonNullable<CheckOptions["signUp"]> = Effect.fnUntraced(function* ({ name }) {
  const { documents } = yield* Database
  const [id, [clinicId, role] = []] = [`user-${name}`, seats[name]]
  if (role === "owner") yield* Collection.over(documents, Clinics).add({ _id: clinicId! })
  if (role) yield* Collection.over(documents, Seats).add({ clinicId: clinicId!, userId: id, role })
  return { id }
})
