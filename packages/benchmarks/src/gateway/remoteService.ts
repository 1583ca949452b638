/** Runs a server from the request benchmarks in a child process, as the backend of a gateway. */
import { once } from "node:events"
import { fileURLToPath } from "node:url"
import { contenderUrl } from "../Benchmark.ts"
import * as Programs from "../programs.ts"

/** Whether the service runs in a child process, instead of in the gateway's process. */
export const isRemote = (moduleUrl: string) =>
  new URL(moduleUrl).searchParams.get("service") === "remote"

/** Resolves with the port on which the server listens. */
export const startRemote = async (contender: "distri" | "moleculer"): Promise<number> => {
  const script = fileURLToPath(contenderUrl(import.meta.url, "../contenderProcess"))
  const moduleUrl = contenderUrl(import.meta.url, `../request/${contender}`).href
  const child = await Programs.start(process.execPath, [script, moduleUrl, "serve"], {
    stdio: ["ignore", "ignore", "inherit", "ipc"]
  })
  const [{ error, port }] = await Promise.race([
    once(child, "message"),
    once(child, "exit").then(([status]) => [{ error: `the service exited with ${status}` }])
  ])
  if (error !== undefined) throw new Error(error)
  return port
}
