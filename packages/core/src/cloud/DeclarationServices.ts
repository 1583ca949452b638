/** Lets a node ask the others which declarations of collections they run (DB21). */
import * as Schema from "effect/Schema"
import * as Service from "../rpc/Service.ts"
import { ListMigrations } from "./DataServices.ts"

/** Returns a fingerprint for each collection that the node lists. A node answers while it starts, too. */
export class ListDeclarations extends Service.make("distri/ListDeclarations", {
  callers: Service.callersOf(Service.optionsOf(ListMigrations)),
  repeat: "read",
  always: true,
  success: Schema.Array(Schema.String)
}) {}
