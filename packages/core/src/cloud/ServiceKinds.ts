/**
 * Tells tools which services are queries or mutations, and which need a user. It is a service of its own,
 * because a node's report is a wire format that cannot gain fields.
 */
import * as Effect from "effect/Effect"
import type * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import * as Service from "@distri/rpc/service/Service"
import type { UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import type { Address } from "@distri/rpc/transport/Address"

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

/** Asks one node, if it offers `ServiceKinds`. `call` is that of a `Client`. @category getters */
export const fetchKinds = <E>(
  call: (
    service: typeof ServiceKinds,
    payload: void,
    options: { readonly node: Address; readonly timeout: number }
  ) => Effect.Effect<ReadonlyArray<ServiceKind>, E>,
  { address, services }: Pick<UpdateInfo, "address" | "services">
): Effect.Effect<ReadonlyArray<ServiceKind>, E> =>
  services.some(({ name }) => name === ServiceKinds._tag)
    ? call(ServiceKinds, undefined, { node: address as Address, timeout: 1500 })
    : Effect.succeed([])
