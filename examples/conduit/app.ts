/** The node and the gateway. `main.ts` runs them on a machine, and the tests in their process. */
import { CloudNode, type CloudNodeOptions } from "distri"
import { type ErrorFormat, Gateway } from "distri/gateway"
import { Layer, Schema } from "effect"
import { Api, Complaint } from "./api.ts"
import { articles, cascade } from "./articles.ts"
import { comments } from "./comments.ts"
import * as Model from "./model.ts"
import { tokens, users } from "./users.ts"

export const app = <E = never>(options: CloudNodeOptions<E>) => {
  const collections = Object.values(Model)
  const node = CloudNode.layer(Api, {
    cluster: "conduit",
    closed: true,
    collections,
    ...options
  })
  return cascade.pipe(Layer.provideMerge(node), Layer.provide([users, articles, comments]))
}

const Texts = Schema.Array(Schema.String)

/** RealWorld's errors: `body` has them as sentences, and the other members by field. */
const errors: ErrorFormat = {
  invalidStatus: 422,
  schema: Schema.Struct({ errors: Schema.Record(Schema.String, Texts) }),
  format: ({ detail, error, issues = [] }) => {
    const all = Schema.is(Complaint)(error)
      ? [error]
      : issues.map(({ message, path }) => ({
          field: `${path.at(-1) ?? "request"}`,
          text: message.replace(/^Expected/, "must be")
        }))
    const byField = Object.fromEntries(all.map(({ field, text }) => [field, [text]]))
    const body = all.map(({ field, text }) => `${field} ${text}`)
    return { errors: { ...byField, body: body.length > 0 ? body : [detail] } }
  }
}

export const gateway = (options: { readonly listen: string }) =>
  Gateway.layer({
    ...options,
    services: Api,
    authenticate: tokens.authenticate,
    errors,
    files: `${import.meta.dirname}/page/dist`,
    docs: { title: "Conduit" }
  })
