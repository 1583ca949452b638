import type { Client } from "@distri/core/client/Client"
import type { Route } from "@distri/gateway/Http"

export const failureRoutes = (_client: Client["Service"]): ReadonlyArray<Route> => []
