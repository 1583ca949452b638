/**
 * A site on Hono, with a PostgreSQL server that syncs each commit. With the option `standbys` it promises what
 * three nodes do: a commit is on two of three disks.
 */
import { availableParallelism } from "node:os"
import { fileURLToPath } from "node:url"
import { times } from "../limits/operations.ts"
import { addStandbys, checkStandbys, connectPostgres } from "../postgres.ts"
import * as Programs from "../programs.ts"
import type { Site } from "./Site.ts"

/** As many as Distri has nodes, if that leaves cores for PostgreSQL. */
const serverCount = Math.min(3, Math.ceil(availableParallelism() / 2))
/** Of all servers together. */
const poolSize = 24

/** Starts the `hono.ts` beside the contender at `moduleUrl`. Its last arguments name the contender's options. */
export const startHonoSite = async (moduleUrl: string, postgresPort: number): Promise<Site> => {
  const options = new URL(moduleUrl).searchParams
  const hasStandbys = options.has("standbys")
  if (hasStandbys) await addStandbys(postgresPort)
  const sql = connectPostgres(postgresPort, 1)
  const program = fileURLToPath(new URL("hono.ts", moduleUrl))
  const args = [program, postgresPort, poolSize / serverCount, ...options.keys()].map(String)
  const startHono = (at: number) => Programs.startScript(`hono ${at}`, args)
  const servers = await Promise.all(times(serverCount, startHono))
  return {
    get ports() {
      return servers.map(({ greeting }) => Number(greeting))
    },
    stop: (at) => Programs.kill(servers[at]!.child, "SIGTERM"),
    start: async (at) => {
      servers[at] = await startHono(at)
    },
    inspect: async () => {
      if (hasStandbys) await checkStandbys(sql)
      return {}
    }
  }
}
