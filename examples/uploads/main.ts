/** Keeps the pictures in the folder or bucket that `DISTRI_STORAGE` names. */
import { serve } from "distri/serve"
import { app } from "./app.ts"

serve(app)
