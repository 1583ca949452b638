import type * as Rpc from "effect/rpc/Rpc"
import * as Fingerprint from "../../rpc/codec/Fingerprint.ts"
import { type AccessKind, isCallers, type Repeat } from "../../rpc/Access.ts"
import type * as Service from "../../rpc/Service.ts"
import { traits } from "../../rpc/Service.ts"
import { reportMaxBytes } from "../../rpc/UpdateInfo.ts"

/** A name stands in each request for it. */
const nameMaxLength = 128
/** Of a report, beside the names of services: what a node says of itself and of its collections. */
const otherBytes = 2048

const accessKinds: ReadonlyArray<AccessKind> = ["internal", "public", "database"]
const repeats: ReadonlyArray<Repeat> = ["read", "pure", "keyed", "once"]

type Services = ReadonlyMap<string, Rpc.Any>

/** Why a node cannot offer `own` beside its `builtIn` services, with the cure, or nothing. */
export const refused = (own: Services | undefined, builtIn: Services): string | undefined => {
  if (own?.keys === undefined)
    return "a node offers a group of services, also where there is only one: CloudNode.layer(RpcGroup.make(Shout), { ... })"
  for (const [name, service] of own) {
    if (name === "" || name.length > nameMaxLength)
      return `a service has a name of 1 to ${nameMaxLength} characters, and this one has ${name.length}: "${name.slice(0, 40)}"`
    if (builtIn.has(name))
      return `every node has a service ${name} of its own, which would answer in the place of yours; give yours another name`
    const { access, callers, concurrency, repeat } = traits(service as Service.Any)
    // Or `access: "nodes"` would be for all clients.
    if (!accessKinds.includes(access))
      return `${name} has access "${String(access)}", which says nothing; write callers: "anyone", "clients", "nodes", or a function that says why not`
    if (!isCallers(callers))
      return `${name} has callers "${String(callers)}"; write "anyone", "clients", "nodes", or a function that says why not`
    if (!repeats.includes(repeat))
      return `${name} has repeat "${repeat}", and may have one of ${repeats.join(", ")}`
    if (concurrency !== "cores" && !(concurrency > 0))
      return `${name} has concurrency ${concurrency}, so that none of its calls would start; write a number from 1, or "cores"`
  }
  const services = [...own.values(), ...builtIn.values()].map((service) => ({
    name: service._tag,
    fingerprint: Fingerprint.of(service as Service.Any),
    repeat: "keyed",
    // Where there is no room a report leaves out how long they take.
    meanMs: 0
  }))
  const bytes = otherBytes + new TextEncoder().encode(JSON.stringify(services)).length
  return bytes > reportMaxBytes
    ? `these ${own.size} services are more than one node can report; join some of them, or let other nodes offer them`
    : undefined
}
