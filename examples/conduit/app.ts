/** The whole application. `main.ts` serves it, and the tests run it in their process. */
import { App } from "distri/app"
import * as Api from "./api.ts"
import * as articles from "./articles.ts"
import * as comments from "./comments.ts"
import { errors } from "./errors.ts"
import * as Model from "./model.ts"
import { passwords } from "./passwords.ts"
import * as users from "./users.ts"

export const app = App.make({
  name: "conduit",
  api: Api,
  collections: Model,
  handlers: [users, articles, comments],
  provide: [passwords],
  page: "page",
  gateway: {
    authenticate: users.tokens.authenticate,
    user: Api.Me,
    errors,
    docs: { title: "Conduit" }
  }
})
