/**
 * Tells tools which services are queries or mutations, and which need a user. It is a service of its own,
 * because a node's report is a wire format that cannot gain fields.
 */
import type * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import * as Service from "@distri/rpc/service/Service"

/** `kind` is `query`, `mutation` or `service`, or a word of a later release. @category schemas */
export const ServiceKind = Schema.Struct({
  name: Schema.String,
  kind: Schema.String,
  needsUser: Schema.Boolean
})
/** @category models */
export type ServiceKind = typeof ServiceKind.Type

/** Omits plain services without a user. A node that has no others does not offer it. @category services */
export class ServiceKinds extends Service.make("distri/ServiceKinds", {
  success: Schema.Array(ServiceKind),
  repeat: "read",
  always: true
}) {}

/** The reply of a node with these services. Like its report, it omits those for nodes. @category getters */
export const kindsOf = (services: Iterable<Rpc.Any>): ReadonlyArray<ServiceKind> =>
  Array.from(services).flatMap((service) => {
    const options = Service.optionsOf(service as Service.Any)
    const { isUserOptional = false, kind = "service", user } = options
    const needsUser = user !== undefined && !isUserOptional
    const isPlain = kind === "service" && !needsUser
    if (isPlain || Service.callersOf(options) === "nodes") return []
    return [{ name: service._tag, kind, needsUser }]
  })
