import { Mutation, Query, Service, User } from "@distri/core"
import * as Schema from "effect/Schema"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}

export const services = [
  Service.make("Count", { repeat: "read" }),
  Service.make("Greet", { repeat: "keyed" }),
  Service.make("Pay"),
  Mutation.make("Post", { user: Me }),
  Query.make("Posts", { user: Me }),
  Query.make("Feed", { user: Me })
]
