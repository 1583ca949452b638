/** The services of the benchmarks `rules`. Each tenant has one user, with the same id. */
import { Mutation, Query, User } from "@distri/core"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"

const { Int, String: Text } = Schema

export class Member extends User.make("Member", Schema.Struct({ id: Text })) {}
/** Has no lookup and no rules. */
export class Guest extends User.make("Guest", Member.schema) {}

export class AddTenant extends Mutation.make("AddTenant", { payload: Text }) {}
export class Ruled extends Query.make("Ruled", { user: Member, payload: Text, success: Text }) {}
export class Open extends Query.make("Open", { user: Guest, payload: Text, success: Text }) {}
/** Returns the total of a page of 20. */
export class Page extends Query.make("Page", { user: Member, payload: Text, success: Int }) {}

export class Services extends RpcGroup.make(AddTenant, Ruled, Open, Page) {}

export const ticketsOfTenant = 25
