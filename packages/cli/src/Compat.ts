/** `distri compat`: checks whether the clients and nodes of two releases of a program are compatible. */
import type { Service } from "@distri/core"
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

/** The services of a release, by name. A shape describes the types of a payload, a result and errors. */
type Release = ReadonlyMap<string, Shape.Shape>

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
  return new Map(services.map((service) => [service._tag, Shape.of(service)]))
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

/** Checks the calls that clients of one release make to nodes of another. */
const compareReleases = (clients: Release, nodes: Release) => {
  const differences = [...clients].flatMap(([name, shape]) =>
    (nodes.has(name) ? compare(shape, nodes.get(name)!) : [missingService]).map((difference) => ({
      name,
      ...difference
    }))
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
