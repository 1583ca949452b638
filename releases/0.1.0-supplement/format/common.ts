// What make.ts and open.ts share: the keys of the record, a nats-server, and a node of `bank.ts` on it.
import { Effect } from "effect"
import { execFileSync, spawn } from "node:child_process"
import * as fs from "node:fs"
import * as path from "node:path"
import { freeAddresses, listen, start, temporary } from "../../2026-12-27/api/support.ts"
import { bank } from "../../2026-12-27/format/bank.ts"

export const root = temporary()()
export const unpack = (archive: string) => execFileSync("tar", ["--no-same-owner", "-xzf", path.join(import.meta.dirname, archive), "-C", root])
unpack("../../2026-12-27/format/keys.tar.gz")

export const natsProgram = process.env["NATS_SERVER"] ?? "nats-server"

/** Runs one nats-server on the store in `root` until the scope closes. Returns the options of the engine. */
export const natsServer = Effect.gen(function* () {
  const [servers = ""] = yield* Effect.promise(() => freeAddresses(1))
  fs.writeFileSync(path.join(root, "nats.conf"), `listen: "${servers}"\nserver_name: fixture\nmax_payload: 2MB\njetstream { store_dir: "jetstream", sync_interval: always }\n`)
  const server = spawn(natsProgram, ["--config", "nats.conf"], { cwd: root, stdio: ["ignore", "ignore", "pipe"] })
  const closed = new Promise((resolve) => server.once("close", resolve))
  yield* Effect.addFinalizer(() => Effect.promise(() => (server.kill("SIGINT"), closed)))
  yield* Effect.promise(() => new Promise<void>((resolve, reject) => {
    let said = ""
    server.stderr.on("data", (more) => (said += more).includes("Server is ready") && resolve())
    server.once("error", reject).once("close", () => reject(new Error(said)))
  }))
  return { servers, stream: "fixture", replicas: 1, maxBytes: 8 * 1024 * 1024, syncAlways: true } as const
})

/** Starts a node, which runs until the scope closes, and returns its address. */
export const startNode = Effect.fnUntraced(function* (nats: Effect.Success<typeof natsServer>, options?: Parameters<typeof bank>[2]) {
  const { JetStreamLog } = yield* Effect.promise(() => import("distri/jetstream"))
  return yield* start(bank(root, { name: "a", listen, engine: JetStreamLog.layer(nats) }, options))
})
