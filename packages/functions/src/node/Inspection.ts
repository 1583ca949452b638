/** Lets the simulator and the gateway read stored documents from outside, as a query would. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { State } from "@distri/store/state/State"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import * as Service from "@distri/rpc/service/Service"
import { restrictionFor } from "../access/actors.ts"
import { byGate, type Kind } from "../access/policies.ts"
import { Restriction } from "../access/restriction.ts"
import { DbRead } from "../DbRead.ts"
import { toHandler } from "../definition.ts"
import { ownRun } from "../run/ownRun.ts"
import { makeDbRead } from "../run/reads.ts"
import { readerOf } from "../queries/reader.ts"
import { Queries } from "../queries/runQuery.ts"
import { asSystem } from "../System.ts"

export { requestHashOf, withRequestHash } from "@distri/database/protocol/requestHash"
export { collectionInfos } from "@distri/database/node/replica/descriptions"
export {
  type DocumentCodec,
  make as codecOf,
  upgradeFailed
} from "@distri/database/collection/schema/documentCodec"
export { findTextOrder } from "@distri/database/collection/schema/textOrder"
export { relying, usesIn } from "@distri/database/collection/uses"
export { Restriction }
export type { Steps } from "../definition.ts"
export {
  type Attempt,
  type Intermediary,
  Witness,
  witnessed,
  witnessedWrite,
  type WriteWitness
} from "../witness.ts"

/** Runs `body`, a handler as `Query.toLayer` takes it, on what this node has applied, without rules. */
export const query = (host: FunctionHost, body: () => unknown, state = host.current()) =>
  ownRun({ host, name: "an inspection" }, (own) =>
    Effect.provideService(
      asSystem(toHandler(body)(undefined)),
      DbRead,
      makeDbRead(own, readerOf(host, state, own.meter))
    )
  )

/** The key of the `User` that a service declares, if it has one. `context` is that of a handler on the same node. */
export const userKindOf = (context: Context.Context<never>, name: string): string | undefined => {
  const service = Context.getOrUndefined(context, Queries)?.offered.get(name)
  return service && Service.optionsOf(service).user?.key
}

/** `kind` is the key of a `User`. Without `user`, the call has none. */
export interface Caller {
  readonly kind: string | undefined
  readonly user: unknown
}

/** What the rule of a collection allows a caller at `state`. Undefined if there is none for the caller, or it refuses. */
export const restrictionAt = (
  host: FunctionHost,
  state: State,
  { kind = "", user }: Caller,
  [collection, use]: readonly [string, Kind]
): Effect.Effect<Restriction | undefined> => {
  const actor = { _tag: "Named", kind, user, lookup: "none" } as const
  const policies = byGate.get(host.gate) ?? new Map()
  const computing = DbRead.use(
    (reader) => restrictionFor(actor, policies, collection, use, reader) ?? Effect.undefined
  )
  return Effect.matchCause(
    query(host, () => computing, state),
    {
      onSuccess: (restriction) => (restriction instanceof Restriction ? restriction : undefined),
      onFailure: () => undefined
    }
  )
}
