import type { Client } from "@distri/core/client/Client"
import type { Route } from "@distri/gateway/Http"
import type { Allowed } from "./allowed.ts"

export const userRoutes = (_client: Client["Service"], _allowed: Allowed): ReadonlyArray<Route> => []
