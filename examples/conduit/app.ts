/** The whole application. `main.ts` serves it, and the tests run it in their process. */
import { App } from "distri/app"
import * as Api from "./api.ts"
import * as articles from "./articles.ts"
import * as comments from "./comments.ts"
import { errors } from "./errors.ts"
import * as Model from "./model.ts"
import { passwords } from "./passwords.ts"
import * as users from "./users.ts"

/** With the URL of a PostgreSQL server, the documents are there. Otherwise they are on the nodes. */
const loadEngine = async (url: string | undefined) => {
  if (!url) return undefined
  const { PostgresEngine } = await import("distri/postgres")
  return PostgresEngine.layer({ url, schema: "conduit" })
}

export const app = App.make({
  name: "conduit",
  api: Api,
  collections: Model,
  handlers: [users, articles, comments],
  provide: [passwords],
  page: "page",
  node: { engine: await loadEngine(process.env["CONDUIT_POSTGRES"]) },
  gateway: {
    authenticate: users.tokens.authenticate,
    user: Api.Me,
    errors,
    docs: { title: "Conduit" }
  }
})
