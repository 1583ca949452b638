/** Compares the services of two releases: whether the clients of each can call the nodes of the other (SC3). */
import { Service } from "@distri/core"
import { compare, type Difference } from "@distri/rpc/codec/Compatibility"
import { refusesUnknownFields } from "@distri/rpc/service/unknownFields"
import * as Shape from "@distri/rpc/codec/Shape"
import type { Release } from "./release.ts"

type Services = Release["services"]

export const compareServices = (olds: Services, news: Services) => ({
  services: [...new Set([...olds.keys(), ...news.keys()])],
  oldClients: compareCalls(olds, news),
  newClients: compareCalls(news, olds)
})

export const formatServices = ({
  newClients,
  oldClients,
  services
}: ReturnType<typeof compareServices>) => [
  `Services: ${services.join(", ")}`,
  ...formatComparison("Old clients, new nodes", oldClients),
  ...formatComparison("New clients, old nodes", newClients)
]

const paddedSeverityLabels = {
  all: "all calls fail ",
  some: "some calls fail",
  ignored: "is ignored     "
}
const missingService: Difference = {
  path: "",
  caller: "this service",
  node: "nothing",
  severity: "all"
}

const compareService = (caller: Service.Any, node: Service.Any): ReadonlyArray<Difference> => {
  const [ours, theirs] = [Service.optionsOf(caller), Service.optionsOf(node)]
  return [
    ...compare(Shape.of(caller), Shape.of(node), refusesUnknownFields(node)),
    ...compareKinds(ours, theirs),
    ...compareUsers(ours, theirs),
    ...compareUserNames(ours, theirs)
  ]
}

/**
 * The kind decides whether a client retries, with which key, and whether it may subscribe. A plain service may
 * become a query, and a mutation if it was never retried: the keys of a keyed service are not a mutation's.
 */
const compareKinds = (
  caller: Service.ServiceOptions,
  node: Service.ServiceOptions
): Array<Difference> => {
  const isSafe = caller.kind === undefined && (node.kind === "query" || caller.repeat === "once")
  if (caller.kind === node.kind || isSafe) return []
  return [
    { path: "kind", caller: describeKind(caller), node: describeKind(node), severity: "some" }
  ]
}

const describeKind = ({ kind, repeat }: Service.ServiceOptions) =>
  kind === undefined ? `a service with repeat "${repeat}"` : `a ${kind}`

/** A mutation's outcome is stored under the name of its `User`, so a retry under another would apply again (SC4). */
const compareUserNames = (
  { kind, user: ours }: Service.ServiceOptions,
  { user: theirs }: Service.ServiceOptions
): Array<Difference> =>
  kind === "mutation" && ours && theirs && ours.key !== theirs.key
    ? [
        {
          path: "user",
          caller: ours.key,
          node: `${theirs.key}, so a retry can apply twice`,
          severity: "some"
        }
      ]
    : []

const compareUsers = (
  { isUserOptional: maySendNone, user: sent }: Service.ServiceOptions,
  { isUserOptional: admitsNone, user: needed }: Service.ServiceOptions
): ReadonlyArray<Difference> => {
  if (needed === undefined)
    return sent ? [{ path: "user", caller: "a user", node: "none", severity: "ignored" }] : []
  if (sent === undefined)
    return admitsNone ? [] : [{ path: "user", caller: "none", node: "a user", severity: "all" }]
  if (maySendNone && !admitsNone)
    return [{ path: "user", caller: "an optional user", node: "a user", severity: "some" }]
  // A user travels as a payload does: from the caller to the node.
  const [ours, theirs] = [sent, needed].map(({ schema }) =>
    Shape.of(Service.make("", { payload: schema }))
  )
  return compare(ours!, theirs!).map((difference) => ({
    ...difference,
    path: difference.path.replace(/^payload/, "user")
  }))
}

/** Checks the calls that clients of one release make to nodes of another. */
const compareCalls = (clients: Services, nodes: Services) => {
  const differences = [...clients].flatMap(([name, service]) =>
    (nodes.has(name) ? compareService(service, nodes.get(name)!) : [missingService]).map(
      (difference) => ({
        name,
        ...difference
      })
    )
  )
  return { compatible: differences.every(({ severity }) => severity === "ignored"), differences }
}

const formatComparison = (
  title: string,
  { compatible, differences }: ReturnType<typeof compareCalls>
) => [
  `${title}:${compatible ? " all calls are compatible" : ""}`,
  ...differences.map(
    ({ caller, name, node, path, severity }) =>
      `  ${paddedSeverityLabels[severity]}  ${`${name} ${path}`.trim()}: the client has ${caller}, the node has ${node}`
  )
]
