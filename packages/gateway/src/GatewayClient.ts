/** Provides the ordinary `Client` in a browser, over a WebSocket to a gateway. */
import { Client } from "@distri/core/Client"
import type * as Layer from "effect/Layer"
import { connect, type Options } from "./GatewayTransport.ts"

export type { Options }

/**
 * A client with the permissions that the gateway gives to its user. It reconnects automatically.
 *
 * @category layers
 */
export const layer = (options: Options): Layer.Layer<Client> => connect(Client.layer, options)
