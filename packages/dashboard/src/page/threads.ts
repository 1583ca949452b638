/** The thread pools of the nodes (TH13). */
import type { Status, ThreadPoolRow } from "../protocol/api.ts"
import { h } from "./dom.ts"
import { number } from "./format.ts"
import { cell, section, table } from "./widgets.ts"
import { labelled } from "./work.ts"

/** Returns false if no node has threaded services. */
export const threadsSection = ({ threadPools }: Status) =>
  threadPools.length > 0 &&
  section(
    "threads",
    "Thread pools",
    "replaced: threads that failed or were terminated since the node started",
    table(["Node and services", "Busy", "Queued", "Replaced"], threadPools.map(poolRow))
  )

const poolRow = ({ busy, node, queued, replaced, services, threads }: ThreadPoolRow) =>
  h(
    "tr",
    {},
    cell(h("b", {}, node), " ", services.map(({ name }) => name).join(", ") || "internal services"),
    labelled("Busy", `${busy} of ${threads}`),
    labelled("Queued", number(queued)),
    labelled("Replaced", number(replaced))
  )
