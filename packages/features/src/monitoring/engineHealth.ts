/** Says what the replies to `EngineStats` mean for writes. */
import type { EngineServers } from "@distri/log/protocol/LogEngine"

/** The synchronous standbys beyond those that a write needs. Negative if writes have stopped. @category getters */
export const faultToleranceOf = ({ problem, standbys, standbysNeeded }: EngineServers): number =>
  problem === undefined
    ? standbys.filter(({ isSynchronous }) => isSynchronous).length - standbysNeeded
    : -1

/** The reports of the nodes, by name. One node that reaches the server is enough for writes. @category getters */
export const summarize = (
  reports: ReadonlyArray<readonly [node: string, servers: EngineServers]>,
  { isDevelopment = false } = {}
) => {
  const [, servers] = reports.find(([, { problem }]) => problem === undefined) ?? reports[0] ?? []
  if (servers === undefined) return undefined
  const overall = verdictOf(servers, isDevelopment)
  const [node, { problem } = servers] = reports.find((each) => each[1].problem !== undefined) ?? []
  if (problem === undefined || overall.level === "critical") return { servers, ...overall }
  const summary = `Writes are available, but ${node} cannot use ${servers.engine}.`
  return { servers, ...verdict("warning", summary, `It reports: ${problem}.`) }
}

const verdict = (level: "ok" | "warning" | "critical", summary: string, detail: string) => ({
  level,
  summary,
  detail
})

const verdictOf = (servers: EngineServers, isDevelopment: boolean) => {
  const { engine, problem, standbysNeeded } = servers
  const spare = faultToleranceOf(servers)
  if (problem !== undefined)
    return verdict(
      "critical",
      `Writes have stopped: ${engine} cannot be used.`,
      `A node reports: ${problem}.`
    )
  if (spare < 0)
    return verdict(
      "critical",
      `Writes are waiting for a synchronous standby of ${engine}.`,
      `It has ${standbysNeeded + spare}, and needs ${standbysNeeded}. Start the standby, or correct synchronous_standby_names.`
    )
  if (standbysNeeded === 0)
    return verdict(
      isDevelopment ? "ok" : "warning",
      `Writes are available. ${engine} has no synchronous standby.`,
      "Unless its storage is replicated, a failover can lose acknowledged writes."
    )
  return verdict(
    "ok",
    `Writes are available, and each is on ${standbysNeeded === 1 ? "a standby" : `${standbysNeeded} standbys`} too.`,
    spare === 0
      ? "They wait if a synchronous standby is lost."
      : `${spare === 1 ? "One standby" : `${spare} standbys`} may be lost.`
  )
}
