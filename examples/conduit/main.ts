/** Runs one node, with the gateway in its process. */
import { serve } from "distri/serve"
import { app } from "./app.ts"

serve(app)
