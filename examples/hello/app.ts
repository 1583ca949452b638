/** The application: the service with its handler. */
import { App } from "distri/app"
import { Effect } from "effect"
import { Shout } from "./services.ts"

const shout = Shout.toLayer((text) => Effect.succeed(text.toUpperCase()))

export const app = App.make({
  name: "hello",
  api: [Shout],
  handlers: [shout]
})
