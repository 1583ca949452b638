/** The services and collections of the benchmarks. */
import { Collection, Mutation, Query, Service, User } from "@distri/core"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"

const { Int, String: Text } = Schema

export class Me extends User.make("Me", Schema.Struct({ id: Text })) {}

export class People extends Collection.make("people", {
  document: Schema.Struct({ _id: Text, name: Text, visits: Int }),
  open: true
}) {}
export class Messages extends Collection.make("messages", {
  document: Schema.Struct({ _id: Text, room: Text, number: Int, author: Text, text: Text }),
  indexes: [{ name: "room", keys: ["room", "number"] }],
  open: true
}) {}

const text = { payload: Text, success: Text }
export class Echo extends Service.make("Echo", { ...text, repeat: "pure" }) {}
/** The processor time that the node has used, in microseconds. */
export class CpuTime extends Service.make("CpuTime", { success: Int, repeat: "pure" }) {}
export class Visit extends Mutation.make("Visit", { payload: Text, success: Int }) {}
export class Name extends Query.make("Name", text) {}
export class SessionName extends Query.make("SessionName", { ...text, consistency: "session" }) {}
/** The last ten messages of a room, joined with the names of their authors. */
export class Feed extends Query.make("Feed", {
  user: Me,
  payload: Text,
  success: Schema.Array(Schema.Struct({ number: Int, author: Text, text: Text }))
}) {}

export class Services extends RpcGroup.make(Echo, CpuTime, Visit, Name, SessionName, Feed) {}

export const makePeople = (length: number) =>
  Array.from({ length }, (_, at) => ({ _id: `p${at}`, name: `Person ${at}`, visits: 0 }))
