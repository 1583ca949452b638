/** Lets tools and other nodes ask a node for its triggers. A node offers the service only if it has one. */
import * as Schema from "effect/Schema"
import * as Service from "@distri/rpc/service/Service"
import { requireNodeOrCloudKey } from "@distri/rpc/request/Access"

export class ListTriggers extends Service.make("distri/ListTriggers", {
  callers: requireNodeOrCloudKey,
  repeat: "read",
  payload: Schema.Struct({ asksOthers: Schema.Boolean }),
  success: Schema.Array(
    Schema.Struct({
      collection: Schema.String,
      /** That of a history is the name of the history's collection. */
      name: Schema.String,
      isHistory: Schema.Boolean,
      on: Schema.Array(Schema.String),
      /** Those of a history. */
      fields: Schema.optionalKey(Schema.Array(Schema.String)),
      /** False if the answering node knows it only from another node, or because it is in force. */
      isDeclared: Schema.Boolean,
      /** With `asksOthers`, the reasons why a write may still skip it, or why some nodes cannot write. */
      dissent: Schema.Array(Schema.String)
    })
  )
}) {}

/** The header in which a tool names the operator of an edit. It is a claim: all operators have the same key. */
export const operatorHeader = "distri-operator"
