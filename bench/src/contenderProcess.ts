/**
 * Runs the server or the client of a contender (a system under test, see `Benchmark.ts`):
 * `node contenderProcess.ts MODULE serve` or `node contenderProcess.ts MODULE connect PORT`.
 *
 * Sends its port to its parent, `harness.ts`, when it is ready. For a `Load` message it performs a run and
 * sends the result. For `usage` it sends the processor time and memory used so far. When the harness exits
 * or a signal arrives, it stops the external programs that it started (such as etcd) and exits.
 */
import type { Contender, Load, Run, Usage } from "./Benchmark.ts"
import * as Programs from "./programs.ts"

/** Messages from the harness. */
export type HarnessRequest = "usage" | Load
/** Messages to the harness. The first one is the port; a client sends 0. */
export type Reply<A> = { readonly value: A } | { readonly error: string }

let pendingShutdown: Promise<void> | undefined
const shutDown = () => (pendingShutdown ??= Programs.close().finally(() => process.exit()))
for (const event of ["disconnect", "SIGINT", "SIGTERM", "SIGHUP"]) process.on(event, shutDown)

/** Drops the reply if the harness has just exited. The `disconnect` event then stops this process. */
const send = (reply: Reply<number | Usage | Run>) => {
  if (process.connected) process.send!(reply, undefined, undefined, () => {})
}
const sendError = (error: unknown) =>
  send({ error: error instanceof Error ? error.message : String(error) })

const readUsage = (): Usage => {
  const { system, user } = process.cpuUsage()
  return {
    cpuUs: system + user + Programs.ownWorkersCpuUs(),
    programsCpuUs: Programs.cpuUs(),
    cpuUsByProgram: Programs.cpuUsByProgram(),
    pidByProgram: Programs.pidByProgram(),
    memoryBytes: process.memoryUsage.rss()
  }
}

const [moduleUrl, role, portToDial] = process.argv.slice(2)
// A cloud key in the module's URL turns TLS on.
const cloudKey = new URL(moduleUrl!).searchParams.get("key")
if (cloudKey !== null) process.env["DISTRI_KEY"] = cloudKey
try {
  const { connect, serve }: Contender = await import(moduleUrl!)
  const isServer = role === "serve"
  const listeningPort = isServer ? await Promise.race([serve!(), Programs.externalServerExit]) : 0
  const runLoad = isServer ? undefined : await connect(Number(portToDial))
  process.on("message", (request: HarnessRequest) => {
    if (request === "usage") send({ value: readUsage() })
    else runLoad!(request).then((value) => send({ value }), sendError)
  })
  send({ value: listeningPort })
} catch (error) {
  sendError(error)
}
