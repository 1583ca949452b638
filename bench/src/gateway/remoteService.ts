/** Runs a server from the request benchmarks in a child process, as the backend of a gateway. */
import { fileURLToPath } from "node:url"
import { contenderUrl } from "../Benchmark.ts"
import type { Reply } from "../contenderProcess.ts"
import * as Programs from "../programs.ts"

/** Whether the service runs in a child process, instead of in the gateway's process. */
export const isRemote = (moduleUrl: string) =>
  new URL(moduleUrl).searchParams.get("service") === "remote"

/** Resolves with the port on which the server listens. */
export const startRemote = async (contender: "distri" | "moleculer"): Promise<number> => {
  const script = fileURLToPath(contenderUrl(import.meta.url, "../contenderProcess"))
  const moduleUrl = contenderUrl(import.meta.url, `../request/${contender}`).href
  const { greeting } = await Programs.startScript("service", [script, moduleUrl, "serve"])
  const reply = greeting as Reply<number>
  if ("error" in reply) throw new Error(reply.error)
  return reply.value
}
