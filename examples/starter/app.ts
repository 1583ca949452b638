/** The whole application. What `api.ts`, `model.ts` and `handlers.ts` export is part of it. */
import { App } from "distri/app"
import * as Api from "./api.ts"
import { auth } from "./auth.ts"
import * as Handlers from "./handlers.ts"
import * as Model from "./model.ts"

export const app = App.make({
  name: "my-app",
  api: Api,
  collections: Model,
  handlers: [Handlers],
  accounts: auth,
  page: "page",
  node: {
    backup: { cron: "0 3 * * *", zone: "UTC", keep: 7, continuous: !process.env["DISTRI_ENGINE"] }
  }
})
