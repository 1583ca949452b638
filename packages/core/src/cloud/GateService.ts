/** Lets a gateway ask the gate of a node. Its own definition of a collection may lack the rules (AC8). */
import * as Schema from "effect/Schema"
import * as Service from "@distri/rpc/service/Service"

/** Only a node with users offers it. @category services */
export class GateService extends Service.make("distri/Gate", {
  payload: Schema.Struct({ collections: Schema.Array(Schema.String) }),
  /** `refused`: those of the collections that code without a user may not use. */
  success: Schema.Struct({ isClosed: Schema.Boolean, refused: Schema.Array(Schema.String) }),
  repeat: "read",
  always: true
}) {}
