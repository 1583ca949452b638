/**
 * Starts the servers of a cloud, each a process of its own, and stops them when the scope closes.
 *
 * If a server dies, a line is printed and the run continues. The run fails only when all servers have died.
 */
import type { Address } from "distri"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { spawn } from "node:child_process"
import * as path from "node:path"
import { fileURLToPath } from "node:url"
import * as FreePorts from "../database/FreePorts.ts"
import * as Processes from "../database/Processes.ts"
import { Screen } from "./Screen.ts"
import { addressInUseStatus } from "./Server.ts"

/** A server did not start, or none is left. */
export class ServersFailed extends Schema.TaggedError<ServersFailed>()("ServersFailed", {
  issue: Schema.String,
  addressInUse: Schema.Boolean
}) {
  override get message() {
    return this.issue
  }
}

export interface Servers {
  readonly addresses: ReadonlyArray<Address.Address>
  /** Never succeeds. Fails when the last server has ended. */
  readonly allGone: Effect.Effect<never, ServersFailed>
  /** Kills the server at this address with SIGKILL, and waits until it has ended. */
  readonly kill: (address: string) => Effect.Effect<void>
}

export interface Options {
  readonly count: number
  /** A folder in which each server has one of its own. Default: they keep the log in memory. */
  readonly data?: string | undefined
  /** The NATS servers that keep the log instead. */
  readonly log?: string | undefined
  /** At this interval, the next server in turn is killed with SIGKILL and restarted. */
  readonly killEverySeconds?: number | undefined
  /** Receives the servers' log lines, and a line for each server that ends. Default: they are printed. */
  readonly onLog?: (line: string) => void
}

const mainFile = fileURLToPath(new URL("main.ts", import.meta.url))
const attemptsMax = 5

/** Starts servers on free loopback ports, and prints where they are. */
export const start = Effect.fnUntraced(function* (options: Options) {
  const { count, killEverySeconds } = options
  const screen = yield* Screen
  yield* screen.say(`Starting ${count} ${count === 1 ? "server" : "servers"} ...`)
  const { onLog = (line: string) => Effect.runSync(screen.say(line)) } = options
  let isStopping = false
  const logUntilStop = (line: string) => {
    if (!isStopping) onLog(line)
  }
  const { addresses, children } = yield* attempt(options, logUntilStop).pipe(
    Effect.retry({ while: ({ addressInUse }) => addressInUse, times: attemptsMax - 1 })
  )
  // Servers that stop together log that they lose each other, which would bury the command's result.
  yield* Effect.addFinalizer(() => Effect.sync(() => (isStopping = true)))
  for (const { address, pid } of children) yield* screen.say(`  ${address}  pid ${pid}`)
  const watch =
    killEverySeconds === undefined
      ? reportEnds(children, onLog)
      : killInTurn(children, killEverySeconds)
  // Forked after the children, so it ends before they are stopped.
  const allGone = Fiber.join(yield* Effect.forkScoped(watch))
  const kill = (address: string) =>
    Effect.asVoid(children.find((child) => child.address === address)!.kill)
  return { addresses, allGone, kill } satisfies Servers
})

const toServersFailed = ({ message, status }: Processes.ProcessFailed) =>
  new ServersFailed({ issue: `server ${message}`, addressInUse: status === addressInUseStatus })

/** Starts all servers on newly chosen ports. If one fails to start, stops the others. */
const attempt = Effect.fnUntraced(function* (
  { count, data, log }: Options,
  onLog: (line: string) => void
) {
  const addresses = yield* FreePorts.find(count)
  const children = yield* Processes.start(addresses, (own, seeds) => {
    const args = [mainFile, "--mode", "server", "--attached", "--ips", [own, ...seeds].join()]
    if (data !== undefined) args.push("--data", path.join(data, own.replaceAll(":", "-")))
    if (log !== undefined) args.push("--log", log)
    return {
      // Detached, so that Ctrl-C reaches only this process, which then stops them.
      spawn: () => spawn(process.execPath, args, { detached: process.platform !== "win32" }),
      onLine: (line, output) => {
        if (output === "stdout" && !/^(ready|stopped) /.test(line)) onLog(`  ${own}: ${line}`)
      }
    }
  })
  return { addresses, children }
}, Effect.mapError(toServersFailed))

const reportEnds = Effect.fnUntraced(function* (
  children: ReadonlyArray<Processes.NodeProcess>,
  onLog: (line: string) => void
) {
  const report = ({ address, ended, pid }: Processes.NodeProcess) =>
    Effect.map(ended, (how) =>
      onLog(`Server ${address} (pid ${pid}) ${how}; the run continues without it`)
    )
  yield* Effect.forEach(children, report, { concurrency: "unbounded" })
  return yield* new ServersFailed({
    issue: "all servers have ended, none is left",
    addressInUse: false
  })
})

/** A server is killed only when the previous one is ready again, so that the cloud keeps its majority. */
const killInTurn = Effect.fnUntraced(function* (
  children: ReadonlyArray<Processes.NodeProcess>,
  everySeconds: number
): Effect.fn.Return<never, ServersFailed, Screen> {
  const screen = yield* Screen
  const queue = [...children]
  while (true) {
    yield* Effect.sleep(everySeconds * 1000)
    const { address, pid, restart } = queue.shift()!
    const successor = yield* Effect.mapError(restart, toServersFailed)
    queue.push(successor)
    yield* screen.say(
      `Server ${address} (pid ${pid}) was killed; it is back (pid ${successor.pid})`
    )
  }
})
