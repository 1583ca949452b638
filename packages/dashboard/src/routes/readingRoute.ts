import type { Route } from "@distri/gateway/Http"

/** A GET route below `/api` that requires a login, but no particular permission. */
export const readingRoute = (name: string, handle: Route["handle"]): Route => ({
  method: "GET",
  path: `/api/${name}`,
  permissions: [],
  handle
})
