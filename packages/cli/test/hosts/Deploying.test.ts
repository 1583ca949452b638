/** Runs the steps of docs/operating/deploying.md, with one network namespace per machine. */
import { assert, beforeEach, describe, it } from "@effect/vitest"
import * as KeyFile from "@distri/node/KeyFile"
import * as Effect from "effect/Effect"
import * as fs from "node:fs"
import * as path from "node:path"
import { parse, parseAllDocuments } from "yaml"
import * as Hosts from "../../../harness/Hosts.ts"
import { newFolder } from "../../../harness/newFolder.ts"

const page = fs.readFileSync(
  new URL("../../../../docs/operating/deploying.md", import.meta.url),
  "utf8"
)
const modules = path.resolve(import.meta.dirname, "../../node_modules")
const distri = path.resolve(import.meta.dirname, "../../src/bin.ts")

/** The files of the page, by their names. */
const files = Object.fromEntries(
  Array.from(
    page.matchAll(/```\w+\n(?:#|\/\/) (\S+\.\w+|Dockerfile)\n([^]*?)```/g),
    ([, name, text]) => [path.basename(name!), text!]
  )
)

type Variables = Readonly<Record<string, string>>
interface Machines {
  /** The variables of each node, and where it is. */
  readonly nodes: ReadonlyArray<readonly [address: string, variables: Variables]>
  readonly names?: Variables
}

const threeMachines = (): Machines => {
  const [, line = ""] = /^(DISTRI_KEY=cloud.key DISTRI_DATA.*) node node.mjs$/m.exec(page) ?? []
  const variables = Object.fromEntries(
    line.split(" ").map((one) => one.split("=") as [string, string])
  )
  return { nodes: addresses.map((address) => [address, variables]) }
}

const systemd = (): Machines => {
  const lines = files["shop.service"]!.matchAll(/(DISTRI_\w+)=(\S+)/g)
  const variables = Object.fromEntries(
    Array.from(lines, ([, name, value]) => [
      name,
      value!.replace("${CREDENTIALS_DIRECTORY}", "/run").replace("%S", "/state")
    ])
  )
  return { nodes: addresses.map((address) => [address, variables]) }
}

const compose = (): Machines => {
  const { services } = parse(files["compose.yaml"]!, { merge: true }) as {
    services: Record<string, { hostname: string; environment: Variables }>
  }
  const all = Object.values(services)
  return {
    nodes: all.map(({ environment }, at) => [addresses[at]!, environment]),
    names: Object.fromEntries(all.map(({ hostname }, at) => [hostname, addresses[at]!]))
  }
}

const kubernetes = (): Machines => {
  const all = parseAllDocuments(files["distri.yaml"]!).map((one) => one.toJS())
  const { spec } = all.find(({ kind }) => kind === "StatefulSet")
  const [{ env }] = spec.template.spec.containers
  const pods = Array.from({ length: spec.replicas }, (_, at) => `distri-${at}`)
  return {
    nodes: pods.map((pod, at) => [
      addresses[at]!,
      Object.fromEntries(
        env.flatMap(({ name, value }: { name: string; value?: string }) =>
          value === undefined ? [] : [[name, value.replace("$(POD)", pod)]]
        )
      )
    ]),
    names: Object.fromEntries(pods.map((pod, at) => [`${pod}.${spec.serviceName}`, addresses[at]!]))
  }
}

const addresses = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]

/** Where a path of the page is on this machine; a relative one is in the folder of the program. */
const placed = (variables: Variables, folder: string): Variables =>
  Object.fromEntries(
    Object.entries(variables).map(([name, value]) => [
      name,
      value.startsWith("/") ? path.join(folder, value) : value
    ])
  )

const secret = Buffer.alloc(32, 7).toString("base64")

/** A machine's folder, with the programs of the page and the cloud key. */
const prepare = (folder: string, { DISTRI_KEY = "" }: Variables) => {
  fs.mkdirSync(folder, { recursive: true })
  fs.symlinkSync(modules, path.join(folder, "node_modules"))
  for (const name of ["node.mjs", "client.mjs"]) {
    // The packages of this repository have other names for each other.
    const text = files[name]!.replace('"distri"', '"@distri/core"').replace('"distri/', '"@distri/')
    fs.writeFileSync(path.join(folder, name), text)
  }
  const key = path.resolve(folder, DISTRI_KEY)
  fs.mkdirSync(path.dirname(key), { recursive: true })
  fs.writeFileSync(key, secret, { mode: 0o600 })
}

describe("docs/operating/deploying.md", () => {
  beforeEach((context) => Hosts.skipIfUnavailable(context))

  it.live.each([
    ["three machines", threeMachines],
    ["systemd", systemd],
    ["Docker Compose", compose],
    ["Kubernetes", kubernetes]
  ] as const)("its settings make a cloud: %s @long", ([, settings]) =>
    Effect.gen(function* () {
      const { names, nodes } = settings()
      const root = yield* newFolder
      const network = yield* Hosts.make(["10.0.0.4", ...nodes.map(([address]) => address)])
      const [client, ...machines] = network.hosts
      if (names !== undefined) network.name(names)
      const started = nodes.map(([address, variables], at) => {
        const cwd = path.join(root, address)
        const env = placed(variables, cwd)
        prepare(cwd, env)
        return machines[at]!.node(["node.mjs"], { cwd, env })
      })

      const cwd = path.join(root, "client")
      prepare(cwd, { DISTRI_KEY: "cloud.key" })
      const { DISTRI_NODES = "" } = nodes[0]![1]
      const run = (args: ReadonlyArray<string>, DISTRI_KEY: string) =>
        Effect.promise(() => client!.node(args, { cwd, env: { DISTRI_KEY, DISTRI_NODES } }).ended)
      const cloudKey = (yield* KeyFile.read(secret, "the test")) as KeyFile.CloudKey
      const key = yield* KeyFile.makeClient("web", cloudKey)
      fs.writeFileSync(path.join(cwd, "web.key"), key, { mode: 0o600 })
      const called = yield* Effect.raceFirst(
        run(["client.mjs"], "web.key"),
        Effect.promise(() => Promise.race(started.map(({ ended }) => ended)))
      )
      assert.deepStrictEqual(called, { status: 0, stdout: '"HELLO"\n', stderr: "" })

      // A write needs a majority of them, and a place for it on each disk.
      const refused = yield* run([distri, "refuse", "client/other"], "cloud.key")
      assert.strictEqual(refused.stderr, "")
      for (const [address, variables] of nodes) {
        const folder = placed(variables, path.join(root, address))["DISTRI_DATA"]!
        assert.isNotEmpty(fs.readdirSync(path.resolve(root, address, folder)))
      }
      const rollout = run([distri, "ready", "--rollout", DISTRI_NODES.split(",")[0]!], "web.key")
      const { stdout } = yield* Effect.repeat(rollout, {
        until: ({ status }) => status === 0,
        times: 5
      })
      assert.include(stdout, "the next node may stop")
      for (const { process } of started) process.kill()
      for (const { ended } of started) {
        const { status, stderr } = yield* Effect.promise(() => ended)
        assert.deepStrictEqual({ status, stderr }, { status: 0, stderr: "" })
      }
    })
  )
})
