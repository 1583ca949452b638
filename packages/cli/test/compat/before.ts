import * as Service from "@distri/core/service/Service"
import * as Schema from "effect/Schema"

export class Greet extends Service.make("Greet", {
  payload: Schema.Struct({ name: Schema.String })
}) {}
