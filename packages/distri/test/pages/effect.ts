import * as GatewayClient from "../../gateway/GatewayClient.ts"
import { Client, Collection } from "../../index.ts"
import * as Api from "./api.ts"

Object.assign(globalThis, { Api, Client, collection: Collection.make, layer: GatewayClient.layer })
