/** The server of the engine, and its standbys. */
import type { Status } from "../protocol/api.ts"
import { h } from "./dom.ts"
import { bytes } from "./format.ts"
import { cell, muted, section, table } from "./widgets.ts"

/** Returns undefined if the nodes keep the documents. */
export const serversSection = ({ servers }: Status) => {
  if (servers === undefined) return undefined
  const { address, engine, problem, standbys } = servers
  const rows = standbys.map(({ isSynchronous, lagBytes, name, state }) =>
    h(
      "tr",
      {},
      cell(name),
      cell(state ?? "–"),
      cell(isSynchronous ? "yes" : "no"),
      cell(lagBytes === undefined ? "–" : bytes(lagBytes))
    )
  )
  return section(
    "servers",
    engine,
    address,
    rows.length === 0
      ? muted(problem === undefined ? "No standby is connected." : "No standby is known.")
      : table(["Standby", "State", "Synchronous", "Lag"], rows),
    standbys.some(({ state }) => state === undefined) &&
      muted("To see state and lag, grant pg_monitor to the role of the nodes.")
  )
}
