/**
 * Tells a deliberate single node from the last node of a larger cloud (DP5). Both are the only voter, but only the
 * first was started with a data folder and without the address of another node.
 */
import * as Effect from "effect/Effect"
import * as Service from "@distri/rpc/service/Service"
import { offers, type UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import type { NodePart } from "@distri/features/node/NodePart"
import type { Stats } from "@distri/features/monitoring/Stats"

/** Offering it is the message: neither `Stats` nor a report can gain a field. */
class SingleNode extends Service.make("distri/SingleNode", { repeat: "read", always: true }) {}

export const part = (
  { data, engine }: { readonly data?: string | undefined; readonly engine?: unknown },
  otherSeeds: ReadonlyArray<string>
): NodePart => {
  if (data === undefined || engine !== undefined || otherSeeds.length > 0) return {}
  return { services: [SingleNode], handlers: SingleNode.toLayer(() => Effect.void) }
}

export type Views = ReadonlyArray<{ readonly info: Pick<UpdateInfo, "node" | "services"> }>

/** Whether the leader is the only voter, and is meant to be. */
export const isDeliberate = ({ node, voters }: Stats, views: Views): boolean =>
  voters.length === 1 && views.some(({ info }) => info.node === node && offers(info, SingleNode))
