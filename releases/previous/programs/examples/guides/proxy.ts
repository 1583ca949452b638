/** The snippet of docs/operating/proxy.md. */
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
  gateway: {
    hosts: ["example.com"],
    basePath: "/api",
    trustProxy: ["10.0.0.0/24"]
  }
})
