/** One definition of each kind that a page shares with its nodes. */
import * as Schema from "effect/Schema"
import { Mutation, Query, Service, Topic, User } from "../../index.ts"

const Note = Schema.Struct({ text: Schema.String, at: Schema.Date })

export class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}
export class Added extends Topic.make("Added", Note) {}
export class Shout extends Service.make("Shout", { payload: Schema.String }) {}
export class Add extends Mutation.make("Add", { user: Me, http: "POST /notes", payload: Note }) {}
export class List extends Query.make("List", { user: Me.optional, success: Schema.Array(Note) }) {}
