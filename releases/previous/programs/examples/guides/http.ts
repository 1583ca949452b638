import { App } from "distri/app"
import { serve } from "distri/serve"
import { Effect } from "effect"
import { Shout } from "../hello/services.ts"

const shout = Shout.toLayer((text) => Effect.succeed(text.toUpperCase()))

const app = App.make({
  name: "hello",
  api: [Shout],
  handlers: [shout],
  page: "page"
})

serve(app)
