/** The release after before.ts. Its user has another name, and its jobs have another type. */
import { Mutation, User } from "distri"
import { Queue } from "distri/cluster"
import { Schema } from "effect"

class Member extends User.make("Member", Schema.Struct({ id: Schema.String })) {}

export class Pay extends Mutation.make("Pay", { user: Member }) {}
export class Mails extends Queue.make("mails", Schema.Struct({ to: Schema.Boolean })) {}
