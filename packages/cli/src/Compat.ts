/** `distri compat`: checks whether the clients and nodes of two releases of a program are compatible. */
import { Service } from "@distri/core"
import { compare, type Difference } from "@distri/core/rpc/codec/Compatibility"
import * as Shape from "@distri/core/rpc/codec/Shape"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import * as Rpc from "effect/rpc/Rpc"
import { pathToFileURL } from "node:url"
import { describe, report } from "./Output.ts"
import { failCommand } from "./Program.ts"

/** The services of a release, by name. */
type Release = ReadonlyMap<string, Service.Any>

const moduleArgument = (name: string, description: string) =>
  Argument.File(name, { mustExist: true }).pipe(Argument.withDescription(description))

export const compat = Command.make(
  "compat",
  {
    oldFile: moduleArgument(
      "OLD",
      "The module (.ts or .js) that exports the services in use, or their groups. The command runs it"
    ),
    newFile: moduleArgument("NEW", "The same module in the next release")
  },
  Effect.fnUntraced(function* ({ newFile, oldFile }) {
    const oldRelease = yield* loadRelease(oldFile)
    const newRelease = yield* loadRelease(newFile)
    const services = [...new Set([...oldRelease.keys(), ...newRelease.keys()])]
    const oldClients = compareReleases(oldRelease, newRelease)
    const newClients = compareReleases(newRelease, oldRelease)
    const lines = [
      `Services: ${services.join(", ")}`,
      ...formatComparison("Old clients, new nodes", oldClients),
      ...formatComparison("New clients, old nodes", newClients)
    ]
    if (oldClients.compatible)
      lines.push(newClients.compatible ? "Deploy in any order." : "Deploy the nodes first.")
    yield* report({ services, oldClients, newClients }, lines.join("\n"))
    if (oldClients.compatible) {
      // Exits once stdout is flushed: a timer or socket of the imported modules would keep the process alive.
      return void process.stdout.write("", () => process.exit(0))
    }
    return yield* failCommand(
      newClients.compatible
        ? "calls of old clients can fail; deploy all clients first"
        : "calls can fail in either order; make new fields optional and keep old ones, or offer the changed service under a new name beside the old one"
    )
  })
).pipe(
  describe(
    "Compares the services of two releases before a deploy. Exit status 0: old clients are compatible with the new nodes",
    "distri compat ../deployed/services.ts services.ts"
  )
)

const loadRelease = Effect.fnUntraced(function* (file: string) {
  const moduleExports = yield* Effect.tryPromise(
    (): Promise<object> => import(pathToFileURL(file).href)
  ).pipe(Effect.catch(({ cause }) => failCommand(`${file} cannot be imported: ${cause}`)))
  const services = findServices(moduleExports)
  if (services.length === 0)
    return yield* failCommand(`${file} exports no service, and no group of services`)
  return new Map(services.map((service) => [service._tag, service]))
})

/** Finds the exported services, including those nested in groups, namespaces, arrays and plain objects. */
const findServices = (moduleExports: object): ReadonlyArray<Service.Any> => {
  const visited = new Set<unknown>([moduleExports])
  // Iterating over a Set also visits the values that are added meanwhile.
  for (const value of visited) for (const child of childrenOf(value)) visited.add(child)
  return [...visited].filter(Rpc.isRpc)
}

/** The services of an `RpcGroup`, or the values of a module namespace, plain object or array. */
const childrenOf = (value: unknown): Iterable<unknown> => {
  if (Predicate.hasProperty(value, "requests") && value.requests instanceof Map)
    return value.requests.values()
  const prototype: unknown = Object.getPrototypeOf(Object(value))
  const isPlain =
    prototype === null || prototype === Object.prototype || prototype === Array.prototype
  return isPlain ? Object.values(Object(value)) : []
}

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

const compareServices = (caller: Service.Any, node: Service.Any): ReadonlyArray<Difference> => {
  const [ours, theirs] = [Service.optionsOf(caller), Service.optionsOf(node)]
  return [
    ...compare(Shape.of(caller), Shape.of(node)),
    ...compareKinds(ours, theirs),
    ...compareUsers(ours, theirs)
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

const compareUsers = (
  { user: sent }: Service.ServiceOptions,
  { user: needed }: Service.ServiceOptions
): ReadonlyArray<Difference> => {
  if (needed === undefined)
    return sent ? [{ path: "user", caller: "a user", node: "none", severity: "ignored" }] : []
  if (sent === undefined) return [{ path: "user", caller: "none", node: "a user", severity: "all" }]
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
const compareReleases = (clients: Release, nodes: Release) => {
  const differences = [...clients].flatMap(([name, service]) =>
    (nodes.has(name) ? compareServices(service, nodes.get(name)!) : [missingService]).map(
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
  { compatible, differences }: ReturnType<typeof compareReleases>
) => [
  `${title}:${compatible ? " all calls fit" : ""}`,
  ...differences.map(
    ({ caller, name, node, path, severity }) =>
      `  ${paddedSeverityLabels[severity]}  ${`${name} ${path}`.trim()}: the client has ${caller}, the node has ${node}`
  )
]
