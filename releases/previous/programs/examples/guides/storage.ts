/** The snippet of docs/operating/storage.md. */
import { App } from "distri/app"
import * as Api from "../starter/api.ts"
import { auth } from "../starter/auth.ts"
import * as Handlers from "../starter/handlers.ts"
import * as Model from "../starter/model.ts"

export const app = App.make({
  name: "shop",
  api: Api,
  collections: Model,
  handlers: [Handlers],
  accounts: auth,
  node: { backup: { cron: "0 3 * * *", zone: "UTC", keep: 7, continuous: true } }
})
