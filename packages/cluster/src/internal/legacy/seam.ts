/**
 * Effect's cluster engine, in which release 0.1.0 keeps its runs. It serves a cloud until the switch to the journal
 * (`handover.ts`), and hands its runs over then (`importRuns.ts`). With no run left, it reads and polls nothing (WF44).
 *
 * Only `runner/entityEngine.ts` imports this folder, and only in a cloud that needs it. Most members wrap a part of the
 * journal.
 */
import type { Database } from "@distri/core/database/node/Database"
import * as ClusterWorkflowEngine from "effect/cluster/ClusterWorkflowEngine"
import type * as Envelope from "effect/cluster/Envelope"
import type { MessageStorage } from "effect/cluster/MessageStorage"
import type * as Reply from "effect/cluster/Reply"
import type { Sharding } from "effect/cluster/Sharding"
import type { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { Scope } from "effect/Scope"
import { WorkflowEngine } from "effect/workflow/WorkflowEngine"
import type { Request } from "../storage/collections.ts"
import { entityOfInstance, type Instance } from "../storage/currentWork.ts"
import { interruptSignal, isClosed, workflowPrefix } from "../storage/effectInternals.ts"
import type * as Journal from "../workflows/operator.ts"
import type { Retention as JournalRetention } from "../workflows/retention.ts"
import type { Store } from "../workflows/store.ts"
import type { Entities } from "../entities/entities.ts"
import type { MessageReads } from "../entities/messageReads.ts"
import type { RunMessages } from "../entities/runMessages.ts"
import type { Ownership } from "../leases/runnerStorage.ts"
import { interruptibleInCompensation } from "./compensations.ts"
import * as Engine from "./engine.ts"
import * as RunEntities from "./entities.ts"
import { cancellationsFirst, describe, isOfWorkflow, isRun, outcomeOf } from "./envelopes.ts"
import type { Switch } from "../workflows/handover.ts"
import * as Holds from "./holds.ts"
import * as ImportRuns from "./importRuns.ts"
import type { Parts } from "./listRuns.ts"
import * as MovedWaits from "./movedWaits.ts"
import * as BothOperator from "./operator.ts"
import * as BothRetention from "./retention.ts"
import { route } from "./route.ts"
import * as RunRequests from "./runRequests.ts"
import * as Runs from "./runs.ts"
import { movingCause } from "./runTable.ts"
import * as Suspension from "./suspension.ts"

export interface Options {
  readonly ownership: Ownership
  readonly reads: MessageReads
  readonly store: Store
  readonly handover: Switch
}

export type Retention = ReturnType<typeof BothRetention.make>
export type Operator = Effect.Success<ReturnType<typeof BothOperator.make>>

type Engine = WorkflowEngine["Service"]
type Storage = MessageStorage["Service"]

export interface EntityEngine extends RunMessages {
  /** The engine that programs get. */
  readonly layer: <E, R>(
    journal: Effect.Effect<Engine, E, R>
  ) => Layer.Layer<WorkflowEngine, E, Exclude<R, Scope> | Sharding | MessageStorage>
  readonly retention: (journal: JournalRetention) => Retention
  /** Whether the switch is made, and every run is in the journal. */
  readonly isEmpty: () => boolean
  readonly deleteExpired: (beforeMs: number) => ReturnType<typeof BothRetention.deleteExpired>
  readonly operator: (
    journal: Journal.Operator,
    given: Omit<Parts, "runs" | "requests" | "registered">
  ) => Effect.Effect<Operator, never, Database>
  readonly storage: (storage: Storage) => Effect.Effect<Storage, never, Scope | SecureRandom>
  readonly entities: (plain: Entities) => Entities
}

export const make = Effect.fnUntraced(function* (options: Options) {
  const { handover } = options
  const base = {
    ...options,
    runs: yield* Runs.make(options.reads, handover),
    requests: yield* RunRequests.make,
    registered: new Set<string>(),
    unreadable: new Map() as Engine.UnreadableRuns,
    awaited: new Map() as Engine.Awaited
  }
  const parts = { ...base, importer: yield* ImportRuns.make(base) }

  const engine: EntityEngine = {
    layer: (journal) =>
      Layer.effect(
        WorkflowEngine,
        Effect.gen(function* () {
          return route(Engine.guard(yield* WorkflowEngine, parts), yield* journal, parts)
        })
      ).pipe(Layer.provide(ClusterWorkflowEngine.layer)),
    retention: (journal) => BothRetention.make(journal, parts),
    isEmpty: parts.importer.isDone,
    deleteExpired: (beforeMs) => BothRetention.deleteExpired(parts, beforeMs),
    operator: (journal, given) => BothOperator.make(journal, { ...given, ...parts }),
    storage: (storage) => Holds.make(MovedWaits.guard(storage, parts), parts),
    entities: (plain) => RunEntities.make(plain, handover),
    isOfWorkflow,
    isRun,
    /** The steps of a run start and end with it, so only the deliveries of the run count as crashes (WF13). */
    isCounted: (request: Request) => !isOfWorkflow(request.entityType) || isRun(request),
    cancellationsFirst,
    describe,
    hold: (run: Instance, cause: string) => void parts.unreadable.set(entityOfInstance(run), cause),
    guardCall: interruptibleInCompensation,
    traitsOf,
    fieldsOfEnd: (request: Request, reply: Reply.Encoded): Effect.Effect<object> =>
      isOfWorkflow(request.entityType)
        ? fieldsOfEnd(parts.awaited, request, reply)
        : Effect.succeed({})
  }
  return engine
})

const traitsOf = (envelope: Envelope.PartialRequestEncoded, sender: Instance | undefined) => {
  const { address, payload, tag } = envelope
  if (!address.entityType.startsWith(workflowPrefix)) return undefined
  const isCompensation = tag === "activity" && isClosed(sender?.scope)
  return {
    // What goes to a run is deleted with that run, and not with its sender.
    fields: { run: null, ...(isCompensation && { isCompensation }) },
    isFollowUp: !(isOfWorkflow(address.entityType) && tag === "run"),
    // Cancelling runs is a way out of a full store.
    isExempt: tag === "deferred" && (payload as { name: string }).name === interruptSignal
  }
}

const fieldsOfEnd = Effect.fnUntraced(function* (
  awaited: Engine.Awaited,
  request: Request,
  reply: Reply.Encoded
) {
  const held = yield* Holds.CurrentHold
  const awaits = awaited.has(request.entity) && isRun(request) && awaited.get(request.entity)
  if (awaits) awaited.delete(request.entity)
  const fields = yield* Suspension.settle(request, () => outcomeOf(reply))
  // Stopping for the move does not clear a suspect (WF13).
  const { deliveries } = request
  const count = held?.cause === movingCause && deliveries !== undefined && { deliveries }
  return { ...fields, ...count, ...(held && { held }), ...(awaits && { awaits }) }
})
