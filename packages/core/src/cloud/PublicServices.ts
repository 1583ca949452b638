/**
 * Defines the built-in Stats service. Separate from its handler, so that clients can import it.
 */
import * as RpcGroup from "effect/rpc/RpcGroup"
import { Stats } from "./Stats.ts"
import * as Service from "../rpc/Service.ts"

/**
 * Returns the node's `Stats`, in every state and under any load. The call itself is not counted. With
 * `sendData`, send no data; the reply is JSON.
 *
 * @category services
 * @since 0.1.0
 */
export class StatsService extends Service.make("Stats", {
  success: Stats,
  repeat: "read",
  always: true
}) {}

/**
 * @category protocols
 * @since 0.1.0
 */
export class PublicServices extends RpcGroup.make(StatsService) {}
