/** Runs one node, with the gateway in its process. `distri dev` runs three, and the gateway beside them. */
import { serve } from "distri/serve"
import { app, gateway } from "./app.ts"

// With the URL of a PostgreSQL server, the documents are there.
const { CONDUIT_POSTGRES: url } = process.env
const engine = url
  ? (await import("distri/postgres")).PostgresEngine.layer({ url, schema: "conduit" })
  : undefined

serve({ node: (settings) => app({ ...settings, engine }), gateway })
