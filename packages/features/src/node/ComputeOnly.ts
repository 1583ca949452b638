/** The service by which a node with `voter: false` tells the others which collections it lists (LM32). */
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import * as Service from "@distri/rpc/service/Service"
import { offers, type UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import { requireNodeOrCloudKey } from "@distri/rpc/request/Access"

/**
 * Returns the names of the node's `collections`. By offering it, a node also reports that it never votes.
 */
export class ComputeOnly extends Service.make("distri/ComputeOnly", {
  callers: requireNodeOrCloudKey,
  repeat: "read",
  always: true,
  success: Schema.Array(Schema.String)
}) {}

export const isComputeOnly = memoize((info: UpdateInfo): boolean => offers(info, ComputeOnly))
