/**
 * Finds out from the environment which node this process is: the same `DISTRI_NODES` on every machine, in which
 * each finds itself.
 */
import { NodeId } from "@distri/core/rpc/UpdateInfo"
import * as Address from "@distri/core/transport/Address"
import * as Effect from "effect/Effect"
import type * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as net from "node:net"
import { isLoopback } from "./loopbackOnly.ts"
import { Environment, Lookup, Self } from "./machine.ts"

/**
 * An environment variable has a value that cannot be used. `issue` says why, and what to write.
 *
 * @category errors
 * @since 0.1.0
 */
export class SettingRefused extends Schema.TaggedError<SettingRefused>()("SettingRefused", {
  variable: Schema.String,
  issue: Schema.String
}) {
  override get message() {
    return `${this.variable}: ${this.issue}`
  }
}

/**
 * @category models
 * @since 0.1.0
 */
export interface Settings {
  /** Which node it is: by default its entry. */
  readonly name: string
  /** The entry of this node, where others dial it. */
  readonly advertise: string
  readonly listen: string
  /** All other entries. */
  readonly seeds: ReadonlyArray<string>
  readonly data: string | undefined
}

const alone = "127.0.0.1:7400"

/** The settings of a node. */
export const ofNode: Effect.Effect<Settings, SettingRefused> = Effect.gen(function* () {
  const { DISTRI_DATA, DISTRI_NAME, DISTRI_SELF } = yield* Environment
  const data = DISTRI_DATA?.trim()
  if (data === "")
    return yield* refused(
      "DISTRI_DATA",
      "it is empty; name a folder, or unset it to keep data in memory"
    )
  const nodes = yield* listed
  const self = DISTRI_SELF === undefined ? yield* found(nodes) : yield* named(DISTRI_SELF)
  const name = DISTRI_NAME?.trim() ?? self
  if (!Schema.is(NodeId)(name))
    return yield* refused(
      "DISTRI_NAME",
      `"${name}" is no name; take up to 128 letters, digits and . _ : @ [ ] -, or unset it`
    )
  return {
    name,
    advertise: self,
    listen: Address.isLoopback(self) ? self : yield* everywhere(Address.parts(self).port),
    seeds: nodes.filter((node) => node !== self),
    data
  }
})

/** What a client is told: all nodes. */
export const ofClient: Effect.Effect<Pick<Settings, "seeds">, SettingRefused> = Effect.suspend(() =>
  Effect.map(listed, (seeds) => ({ seeds }))
)

const refused = (variable: string, issue: string) => new SettingRefused({ variable, issue })

const listed = Effect.gen(function* () {
  const { DISTRI_NODES = alone } = yield* Environment
  const nodes = yield* addresses("DISTRI_NODES", Address.list(DISTRI_NODES))
  return yield* Effect.forEach(nodes, (node) => dialable("DISTRI_NODES", node))
})

const named = (text: string) =>
  Effect.flatMap(addresses("DISTRI_SELF", Address.parse(text)), (self) =>
    dialable("DISTRI_SELF", self)
  )

const addresses = <A>(variable: string, result: Result.Result<A, Address.InvalidAddress>) =>
  Effect.mapError(Effect.fromResult(result), ({ message }) => refused(variable, message))

/** Others dial what stands in the list. */
const dialable = (variable: string, address: Address.Address) => {
  const { host, port } = Address.parts(address)
  if (port !== 0 && host !== "0.0.0.0" && host !== "::") return Effect.succeed(address)
  return Effect.fail(
    refused(
      variable,
      `other machines cannot connect to ${address}; write the address or name of the machine, and the port`
    )
  )
}

/** The entry that is this machine. */
const found = Effect.fnUntraced(function* (nodes: ReadonlyArray<Address.Address>) {
  const { hostname } = yield* Self
  // Works also while no name can be looked up.
  const called = nodes.filter((node) => isSameHost(Address.parts(node).host, hostname))
  const here =
    called.length > 0 ? called : yield* Effect.filter(nodes, isHere, { concurrency: "unbounded" })
  const [self, ...others] = here
  if (self === undefined)
    return yield* refused(
      "DISTRI_NODES",
      `none of ${nodes.join(", ")} is this machine, ${hostname}; add it, or say with DISTRI_SELF where others reach this node`
    )
  if (others.length > 0)
    return yield* refused(
      "DISTRI_NODES",
      `${here.join(" and ")} are all this machine; say which of them this node is, as in DISTRI_SELF=${self}`
    )
  return self
})

/** One of them may have a domain. */
const isSameHost = (host: string, hostname: string) => {
  const own = hostname.toLowerCase()
  return (
    net.isIP(host) === 0 &&
    (host === own || host.startsWith(`${own}.`) || own.startsWith(`${host}.`))
  )
}

const isHere = Effect.fnUntraced(function* (node: Address.Address) {
  const lookup = yield* Lookup
  const { addresses } = yield* Self
  return yield* Effect.callback<boolean>((resume) =>
    lookup(Address.parts(node).host, { all: true }, (_, all = []) =>
      resume(
        Effect.succeed(
          all.some(({ address }) => isLoopback(address) || addresses.includes(address))
        )
      )
    )
  )
})

/** All interfaces: where there is IPv6, its socket takes IPv4 as well. */
export const everywhere = (port: number) =>
  Effect.map(Self, ({ addresses }) =>
    addresses.some((address) => net.isIPv6(address)) ? `[::]:${port}` : `0.0.0.0:${port}`
  )
