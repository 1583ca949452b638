/** What nodes, clients and the page share: who calls, and what they can call. */
import { Mutation, Query, User } from "distri"
import { Schema } from "effect"
import { RpcGroup } from "effect/rpc"

const Session = Schema.Struct({ id: Schema.String, sessionId: Schema.String, name: Schema.String })
export class Me extends User.make("Me", Session, { trust: ["gateway"] }) {}

const Board = Schema.Array(Schema.Struct({ name: Schema.String, visits: Schema.Int }))

export class Greet extends Mutation.make("Greet", { user: Me, success: Schema.String }) {}
export class Visits extends Query.make("Visits", { user: Me.optional, success: Board }) {}

export const Api = RpcGroup.make(Greet, Visits)
