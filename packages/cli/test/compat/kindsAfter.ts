import { Mutation, Query, Service, User } from "@distri/core"
import * as Schema from "effect/Schema"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String, org: Schema.String })) {}
class Member extends User.make("Member", Schema.Struct({ id: Schema.String })) {}

export const services = [
  Query.make("Count"),
  Mutation.make("Greet"),
  Service.make("Pay", { user: Me }),
  Mutation.make("Post", { user: Member }),
  Query.make("Posts", { user: Member }),
  Query.make("Feed", { user: Me })
]
