/**
 * Defines the Stats services without their handlers, so that a client does not import those. Also tells
 * built-in services from the application's.
 */
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import { databaseKindOf } from "@distri/rpc/calls/serviceNames"
import { Detailed as DetailedStatsSchema } from "./Stats.ts"
import * as Service from "@distri/rpc/service/Service"
import { StatsService } from "./StatsService.ts"

export { StatsService }

/**
 * A group that holds only `StatsService`. Every node offers it.
 *
 * @category protocols
 */
export class PublicServices extends RpcGroup.make(StatsService) {}

/** Like `StatsService`, with more fields. @category services */
export class DetailedStats extends Service.make("distri/DetailedStats", {
  success: DetailedStatsSchema,
  repeat: "read",
  always: true
}) {}

/**
 * What the dashboard needs besides `DetailedStats`.
 *
 * @category services
 */
export class DashboardStats extends Service.make("distri/DashboardStats", {
  success: Schema.Struct({
    /**
     * The calls whose handler has ended in an error since the node started, without cancelled calls, streams and
     * long polls. `type` is the tag of a typed error, `ServiceFailed` for a defect, or `DeadlineExceeded`.
     */
    errors: Schema.Array(
      Schema.Struct({ service: Schema.String, type: Schema.String, count: Schema.Number })
    ),
    /** Whether the caller may use the services for workflows. Trying one would count as a refusal. */
    maySeeWork: Schema.Boolean,
    /** Present while a move holds the writes. It names the server only to a caller that may see the collections. */
    heldFor: Schema.optionalKey(Schema.String)
  }),
  repeat: "read",
  always: true
}) {}

/** Whether the service of this name belongs to Distri, and not to the application. @category predicates */
export const isBuiltIn = (name: string): boolean =>
  name.startsWith("distri/") ||
  databaseKindOf(name) !== undefined ||
  PublicServices.requests.has(name)
