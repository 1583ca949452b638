/** Runs one node, with the gateway in its process. `distri dev` runs three, and the gateway beside them. */
import { serve } from "distri/serve"
import { app, gateway } from "./app.ts"

serve({ node: app, gateway })
