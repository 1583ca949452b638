/**
 * The entry point for writes on a node. Validates each write, and passes it through `checks.ts` to
 * `propose.ts`, which appends it to the log.
 *
 * Every write carries an idempotency key or a sequence number in a session, so that retries take effect
 * once. A remote caller can use only its own keys and sessions, and cannot write to Distri's own collections
 * (`systemCollections.ts`). A ticket is the session and the sequence number of one write.
 */
import * as Context from "effect/Context"
import * as SecureRandom from "effect/crypto/SecureRandom"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import { copyToSlab } from "@distri/raft/wire/copyToSlab"
import { isUserOperation, type Sender, type UserOperation } from "@distri/store/command/Command"
import { InvalidCommand, type Refused } from "@distri/store/command/Refusal"
import type { Written } from "@distri/store/command/Result"
import * as Validate from "@distri/store/command/validate"
import { keyName } from "@distri/store/state/resultFingerprints"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as Work from "@distri/store/Work"
import type { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { CurrentRequest, type Request } from "@distri/rpc/request/RequestContext"
import type { WriteError } from "../protocol/DatabaseError.ts"
import type { Documents, WriteOptions } from "../protocol/Documents.ts"
import type { FunctionHost } from "./FunctionHost.ts"
import type { LateGate } from "./references/cascadeGate.ts"
import * as Checks from "./checks.ts"
import * as GeneratedKeys from "./upkeep/generatedKeys.ts"
import type { Limits } from "./replica/limits.ts"
import type { MissingIndexes } from "./missingIndexes.ts"
import type { Reads } from "./reads/reads.ts"
import * as Pacer from "../caller/pacer.ts"
import * as Propose from "./writes/propose.ts"
import { fingerprintOf } from "../protocol/requestHash.ts"
import { refuse, reject } from "../protocol/refusals.ts"
import { declaredKeyPrefix, swapKeyPrefix } from "../protocol/swapKey.ts"
import { storedDefinition } from "../collection/createCollection.ts"
import { CurrentReferences } from "./references/references.ts"
import * as Relied from "./reliedWrites.ts"
import type { Replica } from "./replica/replica.ts"
import type { Caller } from "./replica/retryPolicy.ts"
import { schedulesCollection, systemWriteError } from "./replica/systemCollections.ts"
import type { Throttle } from "./bounds/throttle.ts"
import { withIds } from "../caller/withIds.ts"
import * as WriteSession from "../caller/writeSession.ts"

const systemSender = { _tag: "System" } as const

/** `Database.ts` describes these methods. */
export interface Writes {
  readonly execute: Documents["execute"]
  readonly executeForRemoteCaller: Documents["execute"]
  readonly executeAll: (
    commands: ReadonlyArray<Uint8Array>,
    timeout: Duration.Input
  ) => Effect.Effect<ReadonlyArray<Result.Result<Written, WriteError>>, WriteError>
  /** See `FunctionHost`. */
  readonly commit: FunctionHost["commit"]
  readonly enableLanguageFloor: FunctionHost["enableLanguageFloor"]
  readonly noteGeneratedKey: FunctionHost["noteGeneratedKey"]
  readonly cascadeGate: LateGate
  readonly throttle: Throttle
  /** For remote callers only. */
  readonly openSession: (id?: string, timeout?: Duration.Input) => Effect.Effect<string, WriteError>
}

export const make = Effect.fnUntraced(function* (
  replica: Replica,
  { read }: Reads,
  limits: Limits,
  missingIndexes: MissingIndexes,
  maxScanned?: number
): Effect.fn.Return<Writes, never, ReplicatedLog | SecureRandom.SecureRandom | Scope.Scope> {
  const random = yield* SecureRandom.SecureRandom
  const { listed } = yield* CurrentReferences

  const pacer = yield* Pacer.make
  const { propose, ...ofChecks } = yield* Checks.make(replica, limits, pacer, maxScanned)
  const proposeSingle = Propose.single(propose, replica, pacer)
  const { proposeFor, singleFor } = yield* Relied.make(propose, replica, pacer, missingIndexes)

  /** Opens the session `id`, or one with a random id. A retry with the same id opens no second session. */
  const openSession = Effect.fnUntraced(function* (
    id: string | undefined,
    timeout: Duration.Input,
    caller: Caller
  ) {
    const owner = yield* ownerFor(caller)
    const session = id ?? (yield* random.ulid)
    const operation = { _tag: "OpenSession", owner, session } as const
    const refused = Validate.check(operation)
    if (refused !== undefined) return yield* refuse(refused)
    yield* proposeSingle(operation, systemSender, session, timeout, caller)
    return session
  })

  const noteGeneratedKey = yield* GeneratedKeys.make(replica, limits, proposeSingle)
  const write = makeWrite(random, singleFor, pacer, noteGeneratedKey)

  const withTicket = WriteSession.make((timeout) => openSession(undefined, timeout, "local"))
  // A write without a key takes a ticket of this node's own session, or a random key if none is available.
  // It counts as "local" even from a remote caller, which has no key with which to retry it on another node.
  const writeWithoutKey = (operation: UserOperation, timeout: Duration.Input) =>
    withTicket(timeout, (ticket, remaining) =>
      ticket === undefined
        ? Effect.flatMap(random.ulid, (key) => write(operation, key, remaining, "local", true))
        : write(operation, ticket, remaining, "local")
    )
  const executeFor =
    (caller: Caller) =>
    (
      operation: UserOperation,
      { idempotencyKey: key, timeout = "10 seconds" }: WriteOptions = {}
    ): Effect.Effect<Written, WriteError> => {
      const refused = caller === "remote" ? systemWriteError(operation) : undefined
      if (refused !== undefined) return refuse(refused)
      if (key === undefined) return writeWithoutKey(operation, timeout)
      if (operation._tag === "CreateCollection" && key.startsWith(declaredKeyPrefix)) {
        const declared = listed.get(operation.collection)
        if (declared) operation = { _tag: "CreateCollection", ...storedDefinition(declared) }
      }
      if (operation._tag === "Batch" && key.startsWith(swapKeyPrefix))
        return Effect.andThen(refuseOwners(read, operation), write(operation, key, timeout, caller))
      // A key of the form `session/ID/SEQ` retries a write of a session.
      const ticket = WriteSession.ticketOf(key)
      if (ticket === undefined) return write(operation, key, timeout, caller)
      // The session of another owner is refused like an unknown one (SE5).
      return Effect.flatMap(CurrentRequest, (request) =>
        caller === "local" || owns(replica.current(), remoteOwnerOf(request), ticket.session)
          ? write(operation, ticket, timeout, caller)
          : refuse(sessionExpired(ticket.session))
      )
    }

  return {
    execute: executeFor("local"),
    executeForRemoteCaller: executeFor("remote"),
    executeAll: makeExecuteAll(replica, proposeFor, pacer),
    ...ofChecks,
    noteGeneratedKey,
    openSession: (id?: string, timeout: Duration.Input = "10 seconds") =>
      openSession(id, timeout, "remote")
  }
})

type Parsed = Result.Result<Propose.Proposal, WriteError>

/** Validates commands that the client encoded, and proposes the valid ones together. */
const makeExecuteAll =
  (replica: Replica, proposeFor: (request: Request) => Propose.Propose, pacer: Pacer.Pacer) =>
  (
    commands: ReadonlyArray<Uint8Array>,
    timeout: Duration.Input
  ): Effect.Effect<ReadonlyArray<Result.Result<Written, WriteError>>, WriteError> =>
    Effect.withFiber(({ context }) => {
      const request = Context.get(context, CurrentRequest)
      const [owner, propose] = [remoteOwnerOf(request), proposeFor(request)]
      const parsed: Array<Parsed> = []
      const collect = (command: Parsed) => parsed.push(command)
      // `reduce` serves as a loop that can pause. Its result is unused.
      const parseAll = pacer.start(() =>
        // `copyToSlab` copies the bytes, so that the log does not retain the whole request buffer.
        Work.reduce(commands, 0, (_, data) =>
          Work.andThen(parseCommand(copyToSlab(data), replica.current(), owner), collect)
        )
      )
      return Effect.flatMap(parseAll, () => {
        // The cache saves decoding the commands again when this node applies them.
        for (const each of parsed)
          if (Result.isSuccess(each)) replica.cacheDecoded(each.success.data, each.success.command)
        return Propose.proposeValid(propose, parsed, { kind: "request", timeout, caller: "remote" })
      })
    })

/** Validates and proposes one write, identified by an idempotency key or a ticket. */
const makeWrite = (
  random: SecureRandom.SecureRandom["Service"],
  singleFor: (request: Request | undefined) => Propose.Single,
  pacer: Pacer.Pacer,
  noteGeneratedKey: Writes["noteGeneratedKey"]
) =>
  Effect.fnUntraced(function* (
    operation: UserOperation,
    keyOrTicket: WriteSession.Ticket | string,
    timeout: Duration.Input,
    caller: Caller,
    isKeyGenerated?: boolean
  ) {
    const operationWithIds = yield* withIds(random, operation)
    const owner = yield* ownerFor(caller)
    const senderOrError = yield* pacer.start(() =>
      Work.andThen(
        Validate.checkInSteps(operationWithIds),
        (refused): Work.Work<Result.Result<Sender, WriteError>> =>
          refused === undefined
            ? // Pauses after the fingerprint of a large write, because the encoding follows at once.
              Work.andThen(senderOf(operationWithIds, keyOrTicket, owner), Result.succeed)
            : reject(refused)
      )
    )
    const sender = yield* Effect.fromResult(senderOrError)
    const invalidSender = Validate.checkSender(sender)
    if (invalidSender !== undefined) return yield* refuse(invalidSender)
    const request = caller === "remote" ? yield* CurrentRequest : undefined
    // A handler's own key is a chosen one, whatever the key of its request is.
    isKeyGenerated ??= request?.isKeyGenerated
    if (isKeyGenerated && sender._tag === "Key") noteGeneratedKey(keyName(sender))
    const id = typeof keyOrTicket === "string" ? keyOrTicket : WriteSession.keyOf(keyOrTicket)
    const remoteOwner = caller === "remote" ? owner : undefined
    return yield* singleFor(request)(operationWithIds, sender, id, timeout, caller, remoteOwner)
  })

const senderOf = (
  operation: UserOperation,
  keyOrTicket: WriteSession.Ticket | string,
  owner: string
): Sender =>
  typeof keyOrTicket === "string"
    ? { _tag: "Key", owner, key: keyOrTicket, fingerprint: fingerprintOf(operation) }
    : { _tag: "Session", ...keyOrTicket }

/**
 * The owner of a write: the namespace of its idempotency key or session. All local writes share one owner, so
 * a handler's key, such as a payment id, deduplicates across the clients that it serves.
 */
const ownerFor = (caller: Caller): Effect.Effect<string> =>
  caller === "remote" ? Effect.map(CurrentRequest, remoteOwnerOf) : Effect.succeed(sharedOwner)

/** Keys and sessions are scoped to their caller, so guessing a key cannot reach another caller's write. */
const remoteOwnerOf = ({ sent }: Request): string => sent?.owner ?? sharedOwner

/** Owns the keys and sessions of local writes, and of remote callers that have no identity. */
const sharedOwner = "anyone"

/** Decodes a client's command. It must be a valid user operation in a session that the client owns. */
const parseCommand = (data: Uint8Array, state: State, owner: string): Work.Work<Parsed> =>
  Work.andThen(Propose.decode(data), (decoded): Work.Work<Parsed> => {
    if (Result.isFailure(decoded)) return Result.fail(decoded.failure)
    const command = decoded.success
    const { operation, sender } = command
    if (sender._tag !== "Session" || !isUserOperation(operation))
      return reject({
        _tag: "InvalidCommand",
        path: sender._tag === "Session" ? "operation" : "sender",
        issue: "only user operations in a session are accepted"
      })
    return Work.andThen(Validate.checkInSteps(operation), (invalid): Parsed => {
      const refused =
        invalid ??
        Validate.checkSender(sender) ??
        systemWriteError(operation) ??
        (owns(state, owner, sender.session) ? undefined : sessionExpired(sender.session))
      return refused === undefined
        ? Result.succeed({ id: WriteSession.keyOf(sender), command, data, owner })
        : reject(refused)
    })
  })

/**
 * Whether `owner` opened the session. A session that this node does not know passes. When the command is
 * applied, the store checks that the session exists, but not its owner. An engine that keeps the sessions does.
 */
const owns = ({ sessions }: State, owner: string, session: string): boolean => {
  const known = Tree.get(sessions, session)
  return known === undefined || known.owner === owner
}

const sessionExpired = (session: string): Refused => ({ _tag: "SessionExpired", session })

/**
 * Refuses a bulk load that would delete a document for a moment, if the document would lose its schedules by that (BK35).
 *
 * `batch` has the key of a swap, and so writes one collection.
 */
const refuseOwners = (
  read: Reads["read"],
  batch: Extract<UserOperation, { _tag: "Batch" }>
): Effect.Effect<void, WriteError> => {
  const deletes = batch.operations.filter((each) => each._tag === "DeleteDocument")
  if (deletes.length === 0) return Effect.void
  const { collection } = deletes[0]!
  const filter = { ownerCollection: collection, ownerId: { $in: deletes.map(({ id }) => id) } }
  return Effect.matchEffect(read({ collection: schedulesCollection, filter }, { limit: 1 }), {
    onFailure: (error) => {
      if (error._tag === "CollectionNotFound") return Effect.void
      return error._tag === "Overloaded" || error._tag === "Unavailable"
        ? Effect.fail(error)
        : Effect.die(error)
    },
    onSuccess: ({ found: [schedule] }) => {
      if (schedule === undefined) return Effect.void
      const issue = `${JSON.stringify(schedule.document["ownerId"])} of ${collection} swaps a unique key with more documents than fit into one write, which could delete its schedules; first give it an unused key`
      return Effect.fail(new InvalidCommand({ path: "", issue }))
    }
  })
}
