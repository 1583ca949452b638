/** Starts the server of a contender of the request benchmarks, as the service behind a gateway. */
import { once } from "node:events"
import { fileURLToPath } from "node:url"
import { contenderUrl } from "../Benchmark.ts"
import * as Programs from "../programs.ts"

export const isRemote = (module: string) => new URL(module).searchParams.get("service") === "remote"

/** Resolves with the port. */
export const startRemote = async (contender: "distri" | "moleculer"): Promise<number> => {
  const main = fileURLToPath(contenderUrl(import.meta.url, "../contenderProcess"))
  const module = contenderUrl(import.meta.url, `../request/${contender}`).href
  const child = await Programs.start(process.execPath, [main, module, "serve"], {
    stdio: ["ignore", "ignore", "inherit", "ipc"]
  })
  const [{ error, port }] = await once(child, "message")
  if (error !== undefined) throw new Error(error)
  return port
}
