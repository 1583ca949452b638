/** Runs nats-servers on loopback until the scope closes. */
import type { Address } from "@distri/rpc/transport/Address"
import { jetstreamManager } from "@nats-io/jetstream"
import * as Effect from "effect/Effect"
import { spawnSync } from "node:child_process"
import * as fs from "node:fs"
import * as os from "node:os"
import * as path from "node:path"
import * as FreePorts from "../FreePorts.ts"
import { launch, type Launched } from "../launch.ts"
import { newFolder } from "../newFolder.ts"
import * as Network from "../relay/Network.ts"
import * as Connection from "../../jetstream/src/connection.ts"
import { isSupportedVersion, resolve } from "../../jetstream/src/settings.ts"

export const installed = ["nats-server", path.join(os.homedir(), "go/bin/nats-server")]
  .map((command) => ({
    command,
    version: /v(\d\S+)/.exec(String(spawnSync(command, ["--version"]).stdout))?.[1] ?? "0"
  }))
  .find(({ version }) => isSupportedVersion(version))

export const notInstalled =
  "needs nats-server 2.14 or later: go install github.com/nats-io/nats-server/v2@v2.14.3"

const startServer = Effect.fnUntraced(function* (folder: string, name: string, lines: string) {
  if (installed === undefined) return yield* Effect.die(new Error(notInstalled))
  const base = path.join(folder, name)
  fs.writeFileSync(`${base}.conf`, `server_name: ${name}\nstore_dir: "${base}"\n${lines}\n`)
  let server: Launched | undefined
  const signal = (kind: NodeJS.Signals) => Effect.sync(() => void server?.child.kill(kind))
  const kill = Effect.promise(async () => void (await server?.stop()))
  /** Returns the address for clients. */
  const start = Effect.promise(async () => {
    server = launch(installed.command, ["--config", `${base}.conf`], {
      stdio: ["ignore", "ignore", "pipe"]
    })
    // Opened synchronously: a late write must not create the file while its folder is being removed.
    server.child.stderr!.pipe(fs.createWriteStream("", { fd: fs.openSync(`${base}.log`, "a") }))
    return (await server.printed(/client connections on (\S+)\n/))[1]!
  })
  yield* Effect.addFinalizer(() => kill)
  return { name, address: yield* start, start, kill, signal }
})

/** One server on any free port. Returns its address. */
export const startSingle = Effect.fnUntraced(function* (settings = "max_payload: 2MB") {
  const lines = `listen: "127.0.0.1:-1"\njetstream { max_file_store: 1TB }\n${settings}`
  return (yield* startServer(yield* newFolder, "nats", lines)).address
})

/** One server whose files a test can save, and later put back, as a restore from a backup would. */
export const startRestorable = Effect.gen(function* () {
  const folder = yield* newFolder
  const [listen] = yield* FreePorts.find(1)
  const lines = `listen: "${listen}"\njetstream { max_file_store: 1TB }\nmax_payload: 2MB`
  const { address, kill, signal, start } = yield* startServer(folder, "nats", lines)
  const copy = (from: string, to: string) =>
    Effect.all([
      kill,
      Effect.sync(() => {
        fs.rmSync(path.join(folder, to), { recursive: true, force: true })
        fs.cpSync(path.join(folder, from), path.join(folder, to), { recursive: true })
      }),
      start
    ])
  return {
    address,
    kill,
    signal,
    restart: Effect.andThen(kill, start),
    save: copy("nats", "saved"),
    rollBack: copy("saved", "nats")
  }
})

/** A connection with the timeouts of a node. */
export const connect = (servers: string) =>
  Effect.flatMap(resolve({ servers, replicas: 1 }), (settings) => Connection.open(settings, "test"))

/** Changes streams as an operator would. Its calls are not retried, so they wait for a slow disk. */
export const streamApi = Effect.fnUntraced(function* (servers: string) {
  const { nats } = yield* connect(servers)
  return (yield* Effect.promise(() => jetstreamManager(nats as never, { timeout: 60_000 }))).streams
})

export type NatsCluster = Effect.Success<ReturnType<typeof start>>

/** Three servers that sync every write. With `isRelayed`, their routes pass through `network`. */
export const start = Effect.fnUntraced(function* (folder: string, isRelayed = false) {
  const names = ["nats1", "nats2", "nats3"]
  const ports = yield* FreePorts.find(6)
  const network = yield* Network.make(new Map(names.map((name, at) => [name, ports[at]!])))
  // Servers also dial the addresses that the others advertise. Those lead to relays that are always cut.
  yield* network.impose({ isCut: true, covers: (from) => from === Network.clients })
  const via = (from: string, to: Address) => (isRelayed ? network.routes(from).get(to) : to)
  const servers = yield* Effect.forEach(names, (name, at) => {
    const routes = ports.slice(0, 3).map((to) => `"nats://${via(name, to)}"`)
    const lines = `listen: "${ports[at + 3]}"
max_payload: 2MB
jetstream { sync_interval: always, max_file_store: 1TB }
cluster { name: test, listen: "${ports[at]}", advertise: "${via(Network.clients, ports[at]!)}", routes: [${routes}] }`
    return startServer(folder, name, lines)
  })
  const url = servers.map(({ address }) => `nats://${address}`).join(",")
  const { api } = yield* connect(url)
  yield* Connection.retry(Connection.attempt(() => api.names().next()))
  const leaderOf = (stream: string) =>
    Effect.match(
      Connection.attempt(() => api.info(stream)),
      {
        onSuccess: ({ cluster }) => servers.find(({ name }) => name === cluster?.leader),
        onFailure: () => undefined
      }
    )
  return { url, servers, network, api, leaderOf }
}, Effect.orDie)
