/** The whole application. `main.ts` serves it. */
import { App } from "distri/app"
import * as Api from "./api.ts"
import * as handlers from "./handlers.ts"
import * as Model from "./model.ts"

export const app = App.make({
  name: "uploads",
  api: Api,
  collections: Model,
  handlers: [handlers]
})
