// Apart from `StatusServices.ts`, which a page need not download.
import * as Service from "@distri/rpc/service/Service"
import { Stats } from "./Stats.ts"

/**
 * Returns the node's `Stats`, even while the node starts, drains or is overloaded. The stats do not count
 * this call. Through `Client.sendData`, the request body is empty and the reply is JSON.
 *
 * @category services
 */
export class StatsService extends Service.make("Stats", {
  success: Stats,
  repeat: "read",
  always: true
}) {}
