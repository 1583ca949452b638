/** Two mutations that update one document. They differ only in whether its collection has a history. */
import { Mutation } from "@distri/core"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"

export class AddTickets extends Mutation.make("AddTickets", { payload: Schema.Int }) {}
export class Plain extends Mutation.make("Plain", { payload: Schema.String }) {}
export class Recorded extends Mutation.make("Recorded", { payload: Schema.String }) {}

export class Services extends RpcGroup.make(AddTickets, Plain, Recorded) {}
