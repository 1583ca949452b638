/** Runs a server from the request benchmarks in a child process, as the backend of a gateway. */
import { once } from "node:events"
import { fileURLToPath } from "node:url"
import { contenderUrl } from "../Benchmark.ts"
import * as Programs from "../programs.ts"

/** Whether the benchmark runs the service in its own process, instead of inside the gateway. */
export const isRemote = (moduleUrl: string) =>
  new URL(moduleUrl).searchParams.get("service") === "remote"

/** Resolves with the port on which the server listens. */
export const startRemote = async (contender: "distri" | "moleculer"): Promise<number> => {
  const main = fileURLToPath(contenderUrl(import.meta.url, "../contenderProcess"))
  const module = contenderUrl(import.meta.url, `../request/${contender}`).href
  const child = await Programs.start(process.execPath, [main, module, "serve"], {
    stdio: ["ignore", "ignore", "inherit", "ipc"]
  })
  const [{ error, port }] = await Promise.race([
    once(child, "message"),
    once(child, "exit").then(([status]) => [{ error: `the service exited with ${status}` }])
  ])
  if (error !== undefined) throw new Error(error)
  return port
}
