import { serve } from "distri/serve"
import { makeApp } from "./app.ts"
import { embed } from "./embed.ts"

serve(makeApp(embed))
