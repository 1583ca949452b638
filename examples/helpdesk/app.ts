/** The application: a node with its handlers and jobs, and a gateway. */
import { CloudNode, type CloudNodeOptions } from "distri"
import { ClusterDistri } from "distri/cluster"
import { Gateway } from "distri/gateway"
import { Layer } from "effect"
import { FetchHttpClient } from "effect/http"
import { Api, Inbound } from "./api.ts"
import { auth } from "./auth.ts"
import * as Model from "./model.ts"
import { orgs } from "./orgs.ts"
import { rules } from "./rules.ts"
import { completion, suggestions } from "./suggestions.ts"
import { escalation, tickets } from "./tickets.ts"
import { delivery, inbound } from "./webhooks.ts"

const backup = { cron: process.env["BACKUP_CRON"] ?? "0 3 * * *", zone: "UTC", keep: 7 }
const own = { cluster: "helpdesk", closed: true, collections: Object.values(Model), backup }
export const app = <E = never>(options: CloudNodeOptions<E>) =>
  Layer.mergeAll(escalation, delivery, completion).pipe(
    Layer.provide([ClusterDistri.layer({ keepFinished: "1 day" }), FetchHttpClient.layer]),
    Layer.provide(Layer.succeed(FetchHttpClient.RequestInit, { redirect: "error" })),
    Layer.provideMerge(CloudNode.layer(Api.add(Inbound), { ...options, ...own })),
    Layer.provide([auth.layer, rules, orgs, tickets, suggestions])
  )

const files = `${import.meta.dirname}/page/dist`
export const gateway = (options: { readonly listen: string }) =>
  Gateway.layer({ ...options, services: Api, accounts: auth, routes: inbound, files })
