/** Lets a node ask the others which declarations of collections they run (DB21). */
import * as Schema from "effect/Schema"
import * as Service from "@distri/rpc/service/Service"
import { requireNodeOrCloudKey } from "@distri/rpc/request/Access"

/** Returns a fingerprint for each collection that the node lists. A node answers while it starts, too. */
export class ListDeclarations extends Service.make("distri/ListDeclarations", {
  callers: requireNodeOrCloudKey,
  repeat: "read",
  always: true,
  success: Schema.Array(Schema.String)
}) {}
