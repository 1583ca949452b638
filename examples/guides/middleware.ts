import { Service } from "distri"
import { TestCloud } from "distri/simulation"
import { Context, Effect, Layer, Schema } from "effect"
import { RpcMiddleware } from "effect/rpc"

class NoTenant extends Schema.TaggedError<NoTenant>()("NoTenant", {}, { httpApiStatus: 400 }) {}
class Tenant extends Context.Service<Tenant, string>()("Tenant") {}
class Tenancy extends RpcMiddleware.Service<Tenancy, { provides: Tenant }>()("Tenancy", {
  error: NoTenant
}) {}

class Where extends Service.make("Where", { success: Schema.String, middleware: [Tenancy] }) {}

const where = Where.toLayer(() => Tenant)
const tenancy = Layer.succeed(Tenancy, (handler, { headers }) =>
  headers["x-tenant"] === undefined
    ? new NoTenant()
    : Effect.provideService(handler, Tenant, headers["x-tenant"])
)

export const cloud = TestCloud.layer([Where], where, tenancy)
