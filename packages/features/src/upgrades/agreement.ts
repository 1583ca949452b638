/** Finds out whether all nodes have this node's schema of a collection, so that none would misread a migrated document. */
import * as Effect from "effect/Effect"
import * as SubscriptionRef from "effect/SubscriptionRef"
import type { Any } from "@distri/database/collection/schema/Definition"
import { LogMember } from "@distri/log/protocol/LogMember"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"
import { ComputeOnly, isComputeOnly } from "../node/ComputeOnly.ts"
import { isRunning } from "../node/runningNodes.ts"
import { ListMigrations } from "./DataServices.ts"
import { callNode } from "../node/NodeCall.ts"
import { fingerprintOf } from "../declarations/records.ts"

/** Returns why not, for each node that may have another schema. A member that is down may come back with one. */
export type FindDissent = (definition: Any) => Effect.Effect<ReadonlyArray<string>>

/** What the nodes must agree on. */
export interface Subject {
  readonly noun: string
  readonly agrees: (
    call: ReturnType<typeof callNode>,
    definition: Any
  ) => Effect.Effect<boolean, object>
}

const schemas: Subject = {
  noun: "schema",
  agrees: (call, definition) =>
    Effect.map(call(ListMigrations, { count: false }), (all) =>
      all.some(({ fingerprint }) => fingerprint === fingerprintOf(definition))
    )
}

export const make = Effect.fnUntraced(function* (
  self: string,
  { agrees, noun }: Subject = schemas
) {
  const [{ status }, { nodes }, pool] = [yield* LogMember, yield* NodeTable, yield* ConnectionPool]
  const others = Effect.map(status, ({ learners, voters }) => {
    const running = [...SubscriptionRef.getUnsafe(nodes).values()].filter(isRunning)
    const all = new Set([...voters, ...learners, ...running.map(({ info }) => info.node)])
    return [...all].filter((node) => node !== self).toSorted()
  })
  const compare = (definition: Any, node: string) =>
    agrees(callNode(pool.connectToNode(node)), definition).pipe(
      Effect.timeout("5 seconds"),
      Effect.match({
        onSuccess: (isSame) => (isSame ? [] : [`${node} has another ${noun}`]),
        onFailure: (error) =>
          "isNotOffered" in error && error.isNotOffered
            ? [`${node} has another ${noun}`]
            : [`${node} does not answer`]
      })
    )
  /** A compute-only node has a say only in the collections that it lists (LM32). */
  const dissentOf = (definition: Any, node: string): Effect.Effect<ReadonlyArray<string>> => {
    const view = SubscriptionRef.getUnsafe(nodes).get(node as NodeId)
    if (view === undefined || !isComputeOnly(view.info)) return compare(definition, node)
    return callNode(pool.connectToNode(node))(ComputeOnly, undefined).pipe(
      Effect.timeout("5 seconds"),
      Effect.map((names) => names.includes(definition.collection)),
      // Such nodes are killed at any time, which must not restart the delay of a migration.
      Effect.orElseSucceed(() => view.status === "up"),
      Effect.flatMap((hasSay) =>
        hasSay ? compare(definition, node) : Effect.succeed<Array<string>>([])
      )
    )
  }
  const findDissent: FindDissent = (definition) =>
    Effect.flatMap(others, (all) =>
      Effect.map(
        Effect.forEach(all, (node) => dissentOf(definition, node), { concurrency: "unbounded" }),
        (reasons) => reasons.flat()
      )
    )
  return findDissent
})
