/** The command of `main.ts`: its flags, and what each mode runs. */
import * as Program from "distri/cli/Program"
import { DistriNode } from "distri/node"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Flags from "./Flags.ts"
import * as OneClient from "./OneClient.ts"
import { Screen } from "./Screen.ts"
import * as Server from "./Server.ts"
import * as Tests from "./Tests.ts"

/** The client load of `test-servers`. */
const clientsOfTestServers = 100

/** Each server is a process that can keep one core busy, so more would only measure the machine. */
const serversMax = 32

const flags = {
  mode: Flag.Literals("mode", [
    "client",
    "server",
    "test-client-encrypt",
    "test-client-db",
    "test-servers"
  ]).pipe(Flag.withDescription("What to run")),
  ips: Flag.String("ips").pipe(
    Flag.optional,
    Flag.withMetavar("HOST:PORT,..."),
    Flag.withDescription("The servers of the cloud; for a server, its own address first")
  ),
  image: Flags.image,
  out: Flags.path("out").pipe(
    Flag.optional,
    Flag.withMetavar("DIR"),
    Flag.withDescription(
      "Where client mode saves the encrypted picture. Default: a temporary folder"
    )
  ),
  n: Flags.count("n", 10_000).pipe(
    Flag.optional,
    Flag.withMetavar("N"),
    Flag.withDescription(
      "The number of clients (default 100), or of servers for test-servers (default 3)"
    )
  ),
  servers: Flags.count("n-servers", serversMax).pipe(
    Flag.withDefault(3),
    Flag.withMetavar("N"),
    Flag.withDescription("Servers to start for a client test, default 3")
  ),
  data: Flags.path("data").pipe(
    Flag.optional,
    Flag.withMetavar("DIR"),
    Flag.withDescription(
      "Store the log on disk in DIR. A test uses one subfolder per server. Default: in memory"
    )
  ),
  log: Flag.String("log").pipe(
    Flag.optional,
    Flag.withMetavar("nats://HOST:PORT[/STREAM]"),
    Flag.withDescription("Keep the log on this NATS JetStream cluster, instead of on the servers")
  ),
  killEvery: Flags.count("kill-every", 3600).pipe(
    Flag.optional,
    Flag.withMetavar("SECONDS"),
    Flag.withDescription(
      "In a test that starts servers: at this interval, SIGKILL the next server and restart it"
    )
  ),
  report: Flag.Boolean("report").pipe(
    Flag.withDefault(false),
    Flag.withDescription("Print the Stats of every node")
  ),
  key: Flags.key,
  json: Flags.json,
  attached: Flag.Boolean("attached").pipe(
    Flag.withDefault(false),
    Flag.withDescription("Stop this server when its stdin ends"),
    Flag.withHidden
  )
}

let serving = false

export const command = Command.make("image-cloud", flags, ({ json, key, ...given }) =>
  Effect.andThen(
    Flags.useKey(key),
    Effect.provide(runMode(given), [Screen.layer(json), DistriNode.layer])
  )
).pipe(
  Command.withDescription(
    "A cloud that encrypts pictures and keeps documents: servers, a client, load tests"
  )
)

const runMode = Effect.fnUntraced(function* (
  given: Omit<Command.Command.Config.Infer<typeof flags>, "json" | "key">
) {
  const { image, mode, n, out, report, servers } = given
  const data = Option.getOrUndefined(given.data)
  const killEverySeconds = Option.getOrUndefined(given.killEvery)
  const ips = yield* Flags.addresses(given.ips)
  const log = Option.getOrUndefined(given.log)
  if (log !== undefined && data !== undefined)
    return yield* Program.failCommand("give either --log or --data")
  if (log !== undefined && mode !== "server" && Option.isSome(ips))
    return yield* Program.failCommand(
      "--log is for servers; leave it out for the running cloud of --ips"
    )
  switch (mode) {
    case "server": {
      serving = true
      return yield* Server.serve(yield* Flags.needed(mode, ips), {
        attached: given.attached,
        data,
        log
      })
    }
    case "client":
      return yield* OneClient.run({ ips: yield* Flags.needed(mode, ips), image, out, report })
    case "test-servers": {
      if (Option.isSome(ips)) {
        return yield* Program.failCommand(`--mode ${mode} starts its own servers; leave out --ips`)
      }
      const started = Option.getOrElse(n, () => 3)
      if (started > serversMax) {
        return yield* Program.failCommand(`--mode ${mode} starts at most ${serversMax} servers`)
      }
      const clients = clientsOfTestServers
      const options = { clients, servers: started, ips, image, report, data, log, killEverySeconds }
      return yield* Tests.encrypt(options, true)
    }
    default: {
      const clients = Option.getOrElse(n, () => 100)
      const options = { clients, servers, ips, image, report, data, log, killEverySeconds }
      return yield* mode === "test-client-db"
        ? Tests.database(options)
        : Tests.encrypt(options, false)
    }
  }
})

/** The exit status after SIGTERM or Ctrl-C. For a server, that is the normal way to stop. */
export const interruptedStatus = () => (serving ? 0 : 130)
