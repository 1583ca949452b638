/** Asks all nodes for their failures, for `distri logs` and the dashboard. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import type { CallError } from "@distri/rpc/calls/CallError"
import type { Client } from "../Client.ts"
import type { UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import { Address } from "@distri/rpc/transport/Address"
import {
  type Failure,
  type FailureFilter,
  ListFailures
} from "@distri/features/monitoring/failures/FailureService"

/** @category models */
export interface FailureQuery extends FailureFilter {
  /** The name or address of the only node to ask. */
  readonly node?: string | undefined
  /** The `cursors` of an earlier result, to get only what has happened since. */
  readonly after?: Readonly<Record<string, string>> | undefined
  readonly limit?: number | undefined
}

/** @category models */
export interface GatheredFailures {
  /** Oldest first. */
  readonly failures: ReadonlyArray<Failure>
  /** By node. One that did not answer keeps its place. */
  readonly cursors: Readonly<Record<string, string>>
  readonly answered: ReadonlyArray<{ readonly node: string; readonly startedMs: number }>
  /** The nodes whose failures are missing. `reason` completes a sentence that begins with the node's name. */
  readonly missing: ReadonlyArray<{
    readonly node: string
    readonly cause: "silent" | "refused"
    readonly reason: string
  }>
}

/** Asks the nodes that `client` knows of by now, so a caller that repeats it also hears of new ones (DA34). */
export const gatherFailures = Effect.fnUntraced(function* (
  { call, nodes }: Pick<Client["Service"], "call" | "nodes">,
  { after = {}, node: only, ...filter }: FailureQuery = {}
) {
  const views = Option.getOrThrow(yield* Stream.runHead(nodes))
  const asked = Array.from(views.values(), ({ info }) => info)
    .filter(({ address, node }) => only === undefined || only === node || only === address)
    .toSorted((a, b) => a.node.localeCompare(b.node, "en", { numeric: true }))
  const cursors = new Map(Object.entries(after))
  const ask = ({ address, node }: UpdateInfo) =>
    call(
      ListFailures,
      { ...filter, after: cursors.get(node) },
      { node: Address.make(address), timeout: "3 seconds" }
    )
  const replies = yield* Effect.forEach(asked, (info) => Effect.result(ask(info)), {
    concurrency: 32
  })
  const failures: Array<Failure> = []
  const answered: Array<GatheredFailures["answered"][number]> = []
  const missing: Array<GatheredFailures["missing"][number]> = []
  for (const [at, reply] of replies.entries()) {
    const { node } = asked[at]!
    if (reply._tag === "Failure") missing.push({ node, ...explain(reply.failure) })
    else {
      failures.push(...reply.success.failures)
      answered.push({ node, startedMs: reply.success.startedMs })
      cursors.set(node, reply.success.cursor)
    }
  }
  const gathered: GatheredFailures = {
    failures: failures.toSorted((a, b) => a.atMs - b.atMs).slice(-(filter.limit ?? Infinity)),
    cursors: Object.fromEntries(cursors),
    answered,
    missing
  }
  return gathered
})

const explain = (error: CallError) => {
  if (error._tag === "NotAuthorized")
    return {
      cause: "refused",
      reason: "shows its failures only to an operator who has the cloud key"
    } as const
  const why = (error._tag === "CloudUnreachable" && error.tried[0]?.why) || error.message
  return { cause: "silent", reason: `did not answer: ${why}` } as const
}
