/** A node of the help desk with its gateway, as it is deployed, and with the services of `services.ts`. */
import { ClusterDistri } from "@distri/cluster"
import { CloudNode, type CloudNodeOptions, db } from "@distri/core"
import { Gateway } from "@distri/gateway"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as Layer from "effect/Layer"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { flushCompileCache } from "node:module"
import { checkoutUrl } from "../checkout.ts"
import { importHelpdesk } from "./helpdesk.ts"
import * as Probe from "./probe.ts"
import { Report, Subjects } from "./services.ts"

const { serve } = await import(checkoutUrl("packages/distri/serve.ts").href)
const { BetterAuth } = await import(checkoutUrl("packages/distri/better-auth.ts").href)
const { Inbound, ...api } = await importHelpdesk("api")
const model = await importHelpdesk("model")
const { completion, delivery, escalation, inbound, ...rest } = await importHelpdesk(
  ..."comments completion escalation orgs rules suggestions tickets webhooks".split(" ")
)

// A killed process writes no cache, and its successor would strip types, which no installed package needs.
flushCompileCache()
Probe.install()

/** The example's own accounts need a server for their mail. The users here are stored as verified. */
const auth = BetterAuth.make(api.Me, { emailAndPassword: { enabled: true }, mail: () => {} })

const find = (collection: any, filter: any) => db<any>(collection).find({ filter })

const report = Report.toLayer(function* ({ orgId }) {
  let length = 0
  for (const { _id: ticketId } of yield* find(model.Tickets, { orgId })) {
    const comments = yield* find(model.Comments, { ticketId })
    for (const { text } of comments) length += text.length
  }
  return length
})

const subjects = Subjects.toLayer(function* ({ after, orgId }) {
  const tickets = yield* find(model.Tickets, { orgId, number: { $gt: after } })
  return tickets.map(({ subject }) => subject)
})

const services = RpcGroup.make(...Object.values(api).filter(Rpc.isRpc), Report, Subjects)
const handlers = [auth.layer, report, subjects, ...Object.values(rest).flat().filter(Layer.isLayer)]

const url = process.env["BENCH_POSTGRES"]
const postgres = url && (await import(checkoutUrl("packages/distri/postgres.ts").href))

const own: Partial<CloudNodeOptions> = {
  cluster: "helpdesk",
  collections: Object.values(model),
  ...(postgres && { engine: postgres.PostgresEngine.layer({ url, schema: "helpdesk" }) }),
  // The driver has the cloud's key, and fills the database.
  database: ({ _tag }) => (_tag === "Node" || _tag === "Cloud" ? true : "needs the cloud key")
}

serve({
  node: (settings: CloudNodeOptions) =>
    Layer.mergeAll(escalation, delivery, completion).pipe(
      Layer.provide([ClusterDistri.layer({ keepFinished: "1 day" }), FetchHttpClient.layer]),
      Layer.provideMerge(CloudNode.layer(services.add(Inbound), { ...settings, ...own })),
      Layer.provide(Layer.mergeAll(Layer.empty, ...handlers))
    ),
  gateway: ({ listen }: { readonly listen: string }) =>
    Gateway.layer({ listen, services, accounts: auth, routes: inbound })
})
