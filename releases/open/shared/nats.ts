/** Runs a nats-server on the unpacked folder `jetstream`, until the scope closes. */
import { Effect } from "effect"
import * as fs from "node:fs"
import { launch } from "../../../packages/harness/launch.ts"
import { installed } from "../../../packages/harness/nats/NatsCluster.ts"
import type { Unpacked } from "./archive.ts"

const settings = `listen: "127.0.0.1:-1"
server_name: fixture
max_payload: 2MB
jetstream { store_dir: "jetstream", sync_interval: always }
`

/** Returns the options of the engine. */
export const startNats = Effect.fnUntraced(function* (file: Unpacked) {
  fs.writeFileSync(file("nats.conf"), settings)
  const server = launch(installed!.command, ["--config", "nats.conf"], {
    cwd: file(),
    stdio: ["ignore", "ignore", "pipe"]
  })
  yield* Effect.addFinalizer(() => Effect.promise(() => server.stop()))
  const [, servers] = yield* Effect.promise(() => server.printed(/client connections on (\S+)\n/))
  return { servers: servers!, stream: "fixture", replicas: 1, syncAlways: true } as const
})
