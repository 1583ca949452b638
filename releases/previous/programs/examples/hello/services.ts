/** The service and its group, shared by the node and the client. */
import { Service } from "distri"
import { Schema } from "effect"
import { RpcGroup } from "effect/rpc"

export class Shout extends Service.make("Shout", {
  payload: Schema.String,
  success: Schema.String,
  repeat: "pure" // no side effects, so it can be retried on another node
}) {}

export class Services extends RpcGroup.make(Shout) {}
