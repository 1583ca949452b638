import { Presence, User } from "@distri/core"
import * as Schema from "effect/Schema"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}
export class Here extends Presence.make("Here", {
  user: Me,
  show: ["id"],
  room: Schema.Int,
  state: Schema.Finite
}) {}
