/** The desk without Vite, whose build would disturb a test of the page that runs at the same time. */
import { serve } from "distri/serve"
import { app } from "../app.ts"

serve({ node: app.node, gateway: app.gateway })
