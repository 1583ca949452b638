import * as Service from "@distri/rpc/service/Service"
import * as Schema from "effect/Schema"

class Greet extends Service.make("Greet", {
  payload: Schema.Struct({ name: Schema.String })
}) {}

export const api = { all: [Greet] }

// The command has to end all the same.
setInterval(() => {}, 1000)
