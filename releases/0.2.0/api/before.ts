/** A release of an application, which `distri compat` compares with after.ts. */
import { Mutation, User } from "distri"
import { Queue } from "distri/cluster"
import { Schema } from "effect"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}

export class Pay extends Mutation.make("Pay", { user: Me }) {}
export class Mails extends Queue.make("mails", Schema.Struct({ to: Schema.String })) {}
