/** A gateway for the pages of `live.ts`: `node gateway.ts NODE_PORT`. It sends its port to its parent process. */
import * as Effect from "effect/Effect"
import { serveGateway } from "../gateway/serveGateway.ts"
import { Feed } from "./app.ts"
import { subscriptions } from "./functions.ts"

const port = await serveGateway(Number(process.argv[2]), {
  services: [Feed],
  authenticate: ({ token = "" }) => Effect.succeed({ id: token }),
  limits: { streamsMax: subscriptions }
})
process.once("disconnect", () => process.exit())
process.send!(port)
