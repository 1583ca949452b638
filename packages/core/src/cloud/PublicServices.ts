/**
 * Defines the built-in Stats service. Separate from its handler, so that clients can import it.
 */
import * as RpcGroup from "effect/rpc/RpcGroup"
import { Stats } from "./Stats.ts"
import * as Service from "../rpc/Service.ts"

/**
 * Returns the node's `Stats`, even while the node starts, drains or is overloaded. The stats do not count
 * this call. With `sendData`, send no data; the reply is JSON.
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
