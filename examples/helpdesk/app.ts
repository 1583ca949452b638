/** The whole application. `main.ts` serves it, and the tests run it in the simulator. */
import { App } from "distri/app"
import { Layer } from "effect"
import { FetchHttpClient } from "effect/http"
import * as Api from "./api.ts"
import { auth } from "./auth.ts"
import * as comments from "./comments.ts"
import { completion } from "./completion.ts"
import { escalation } from "./escalation.ts"
import * as Model from "./model.ts"
import * as orgs from "./orgs.ts"
import { rules } from "./rules.ts"
import * as suggestions from "./suggestions.ts"
import * as tickets from "./tickets.ts"
import { delivery, inbound } from "./webhooks.ts"

/** A redirect could lead a webhook to an address that `SetWebhook` would refuse. */
const noRedirects = Layer.succeed(FetchHttpClient.RequestInit, { redirect: "error" })

export const app = App.make({
  name: "helpdesk",
  api: Api,
  internal: [Api.Inbound],
  collections: Model,
  handlers: [rules, orgs, tickets, comments, suggestions],
  workers: [escalation, delivery, completion],
  provide: [FetchHttpClient.layer, noRedirects],
  accounts: auth,
  routes: inbound,
  page: "page",
  node: {
    backup: { cron: process.env["BACKUP_CRON"] ?? "0 3 * * *", zone: "UTC", keep: 7 }
  },
  work: { keepFinished: "1 day" }
})
