/** The desk without its page, whose build would disturb a test of the page that runs at the same time. */
import { Gateway } from "distri/gateway"
import { serve } from "distri/serve"
import { Api } from "../api.ts"
import { app } from "../app.ts"
import { auth } from "../auth.ts"

serve({
  node: app.node,
  gateway: ({ listen }) => Gateway.layer({ listen, services: Api, accounts: auth })
})
