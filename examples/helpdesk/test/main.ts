/** The desk without Vite, for tests that need no page. */
import { serve } from "distri/serve"
import { app } from "../app.ts"

serve({ node: app.node, gateway: app.gateway })
