import * as Service from "@distri/rpc/service/Service"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"

const payload = Schema.Struct({
  name: Schema.NullOr(Schema.String),
  title: Schema.optionalKey(Schema.String)
})

export class Services extends RpcGroup.make(
  Service.make("Greet", { payload }),
  Service.make("Wave")
) {}
