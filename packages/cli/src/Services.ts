/** `distri services`: lists the services of a cloud. */
import * as Arr from "effect/Array"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import { Client } from "@distri/core"
import { isBuiltIn } from "@distri/features/monitoring/StatusServices"
import { ServiceKinds } from "@distri/core/cloud/ServiceKinds"
import type { UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import { fetchStatus } from "@distri/core/operator/nodeStatus"
import { discoverViews, withClient } from "./terminal/Connection.ts"
import { booleanFlag } from "./terminal/Flags.ts"
import { describe, note, reportAll } from "./terminal/Output.ts"

export const services = Command.make(
  "services",
  { all: booleanFlag("all", "Includes the built-in services") },
  Effect.fnUntraced(function* ({ all }) {
    const upNodes = (yield* discoverViews).filter(({ status }) => status === "up")
    const offers = (yield* Effect.forEach(upNodes, ({ info }) => offersOf(info), {
      concurrency: 16
    }))
      .flat()
      .filter(({ name }) => all || !isBuiltIn(name))
      .toSorted((a, b) => a.name.localeCompare(b.name) || a.node.localeCompare(b.node))
    const groups = Object.values(
      Arr.groupBy(
        offers,
        (offer): string => `${offer.name} ${offer.fingerprint} ${offer.kind} ${offer.needsUser}`
      )
    )
    if (groups.length === 0) yield* note("only built-in services are offered; --all lists them")
    const rows = groups.map((group) => {
      const [{ fingerprint, kind, name, needsUser, repeat }] = group
      return { name, kind, needsUser, repeat, fingerprint, nodes: group.map(({ node }) => node) }
    })
    yield* reportAll(rows, {
      SERVICE: ({ name }) => name,
      KIND: ({ kind, needsUser }) => (needsUser ? `${kind}, with user` : kind),
      REPEAT: ({ repeat }) => repeat,
      SCHEMA: ({ fingerprint }) => fingerprint,
      NODES: ({ nodes }) => (nodes.length === upNodes.length ? "all" : nodes.join(", "))
    })
  })
).pipe(
  describe(
    "Lists the services that you may call. If nodes have different schemas for a service, each schema gets a row",
    "distri services --all"
  ),
  withClient
)

/** The services of one node. Their kind is `unknown` if the node does not tell it to this caller. */
const offersOf = Effect.fnUntraced(function* (info: UpdateInfo) {
  const kinds = yield* Effect.orElseSucceed(
    fetchStatus((yield* Client).call, info, ServiceKinds),
    () => null
  )
  const fallback = { kind: kinds === null ? "unknown" : "service", needsUser: false }
  return info.services.map((service) => ({
    ...service,
    ...(kinds?.find(({ name }) => name === service.name) ?? fallback),
    node: info.node
  }))
})
