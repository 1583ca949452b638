import { Service } from "distri"
import { App } from "distri/app"
import { Context, Effect, Layer, Schema } from "effect"
import { RpcMiddleware } from "effect/rpc"

class NoTenant extends Schema.TaggedError<NoTenant>()("NoTenant", {}, { httpApiStatus: 400 }) {}

class Tenant extends Context.Service<Tenant, string>()("Tenant") {}

class Tenancy extends RpcMiddleware.Service<Tenancy, { provides: Tenant }>()("Tenancy", {
  error: NoTenant
}) {}

class Where extends Service.make("Where", { success: Schema.String, middleware: [Tenancy] }) {}

const where = Where.toLayer(() => Tenant)

const tenancy = Layer.succeed(Tenancy, (handler, { headers }) => {
  const tenant = headers["x-tenant"]
  if (tenant === undefined) return new NoTenant()
  return Effect.provideService(handler, Tenant, tenant)
})

export const app = App.make({
  name: "shop",
  api: [Where],
  handlers: [where, tenancy],
  gateway: { forwardHeaders: ["x-tenant"] }
})

export { Where }
