import * as Context from "effect/Context"
import * as SecureRandom from "effect/crypto/SecureRandom"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { keep } from "@distri/raft/wire/keep"
import * as Validate from "@distri/store/command/validate"
import { isUserOperation, type Sender, type UserOperation } from "@distri/store/command/Command"
import type { Refused } from "@distri/store/command/Refusal"
import type { Written } from "@distri/store/command/Result"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as Work from "@distri/store/Work"
import { CurrentRequest, type Request } from "../../rpc/RequestContext.ts"
import type { WriteError } from "../DatabaseError.ts"
import type { WriteOptions } from "../Documents.ts"
import type { Limits } from "./limits.ts"
import * as Pacer from "./pacer.ts"
import * as Propose from "./propose.ts"
import type { Replica } from "./replica.ts"
import { systemWriteError } from "./systemCollections.ts"
import * as WriteSession from "./writeSession.ts"

const system = { _tag: "System" } as const

/** Writes in sessions and under keys, so that each takes effect once. */
export const make = Effect.fnUntraced(function* (copy: Replica, limits: Limits) {
  const random = yield* SecureRandom.SecureRandom

  const pacer = yield* Pacer.make
  const propose = yield* Propose.make(copy, limits, pacer)

  /** A repeated request has the same id, and opens the same session. */
  const open = Effect.fnUntraced(function* (
    id: string | undefined,
    timeout: Duration.Input,
    caller: Propose.Caller
  ) {
    const owner = yield* ownerFor(caller)
    const session = id ?? (yield* random.ulid)
    const opening = { _tag: "OpenSession", owner, session } as const
    const refused = Validate.check(opening)
    if (refused !== undefined) return yield* refuse(refused)
    yield* propose.one(opening, system, session, timeout, caller)
    return session
  })

  const write = makeWrite(random, propose, pacer)

  const inSession = WriteSession.make((timeout) => open(undefined, timeout, "inside"))
  // It has no name yet under which another node could be asked.
  const writeUnnamed = (operation: UserOperation, timeout: Duration.Input) =>
    inSession(timeout, (ticket, left) =>
      ticket === undefined
        ? Effect.flatMap(random.ulid, (key) => write(operation, key, left, "inside"))
        : write(operation, ticket, left, "inside")
    )
  const executeFor =
    (caller: Propose.Caller) =>
    (
      operation: UserOperation,
      { idempotencyKey: key, timeout = "10 seconds" }: WriteOptions = {}
    ): Effect.Effect<Written, WriteError> => {
      const refused = caller === "afar" ? systemWriteError(operation) : undefined
      if (refused !== undefined) return refuse(refused)
      if (key === undefined) return writeUnnamed(operation, timeout)
      const ticket = WriteSession.ticketOf(key)
      if (ticket === undefined) return write(operation, key, timeout, caller)
      return Effect.flatMap(CurrentRequest, (request) =>
        caller === "inside" || owns(copy.current(), ownerOf(request), ticket.session)
          ? write(operation, ticket, timeout, caller)
          : refuse(expired(ticket.session))
      )
    }

  return {
    execute: executeFor("inside"),
    executeFromAfar: executeFor("afar"),
    executeAll: makeExecuteAll(copy, propose, pacer),
    openSession: (id?: string, timeout: Duration.Input = "10 seconds") => open(id, timeout, "afar")
  }
})

type Read = Result.Result<Propose.Proposal, WriteError>

/** Writes as their caller encoded them, proposed together. */
const makeExecuteAll =
  (copy: Replica, propose: Propose.Propose, pacer: Pacer.Pacer) =>
  (
    commands: ReadonlyArray<Uint8Array>,
    timeout: Duration.Input
  ): Effect.Effect<ReadonlyArray<Result.Result<Written, WriteError>>, WriteError> =>
    Effect.withFiber(({ context }) => {
      const owner = ownerOf(Context.get(context, CurrentRequest))
      const read: Array<Read> = []
      const note = (command: Read) => read.push(command)
      const reading = pacer.start(() =>
        // The log keeps copies, which do not hold on to the whole request.
        Work.reduce(commands, 0, (_, data) =>
          Work.andThen(readCommand(keep(data), copy.current(), owner), note)
        )
      )
      return Effect.flatMap(reading, () => {
        const proposals = read.filter(Result.isSuccess).map(({ success }) => success)
        for (const { command, data } of proposals) copy.expect(data, command)
        return Effect.map(propose.all(proposals, timeout), (results) => {
          let next = 0
          return read.map((command) =>
            Result.isSuccess(command) ? results[next++]! : Result.fail(command.failure)
          )
        })
      })
    })

/** One write, under a key or with a number in a session. */
const makeWrite = (
  random: SecureRandom.SecureRandom["Service"],
  propose: Propose.Propose,
  pacer: Pacer.Pacer
) =>
  Effect.fnUntraced(function* (
    operation: UserOperation,
    by: WriteSession.Ticket | string,
    timeout: Duration.Input,
    caller: Propose.Caller
  ) {
    const named = yield* withIds(random, operation)
    const owner = yield* ownerFor(caller)
    const checked = yield* pacer.start(() =>
      Work.andThen(Validate.checkInSteps(named), (refused): Result.Result<Sender, WriteError> =>
        refused === undefined
          ? Result.succeed(senderOf(named, by, owner))
          : Propose.refusal(refused)
      )
    )
    const sender = yield* Effect.fromResult(checked)
    const unknown = Validate.checkSender(sender)
    if (unknown !== undefined) return yield* refuse(unknown)
    const id = typeof by === "string" ? by : WriteSession.keyOf(by)
    return yield* propose.one(named, sender, id, timeout, caller)
  })

const senderOf = (
  operation: UserOperation,
  by: WriteSession.Ticket | string,
  owner: string
): Sender =>
  typeof by === "string"
    ? { _tag: "Key", owner, key: by, fingerprint: Validate.fingerprint(operation) }
    : { _tag: "Session", ...by }

/** What a handler writes is the program's own, whoever calls: two callers may ask for the same payment. */
const ownerFor = (caller: Propose.Caller): Effect.Effect<string> =>
  caller === "afar" ? Effect.map(CurrentRequest, ownerOf) : Effect.succeed(anyone)

const refuse = (refused: Refused) => Effect.fromResult(Propose.refusal(refused))

/** A command as its caller encoded it: a user's, and in a session of the caller's own. */
const readCommand = (data: Uint8Array, state: State, owner: string): Work.Work<Read> =>
  Work.andThen(Propose.decode(data), (decoded): Work.Work<Read> => {
    if (Result.isFailure(decoded)) return Result.fail(decoded.failure)
    const command = decoded.success
    const { operation, sender } = command
    if (sender._tag !== "Session" || !isUserOperation(operation))
      return Propose.refusal({
        _tag: "InvalidCommand",
        path: sender._tag === "Session" ? "operation" : "sender",
        issue: "this is how users write in their sessions, and nothing else is written so"
      })
    return Work.andThen(Validate.checkInSteps(operation), (invalid): Read => {
      const refused =
        invalid ??
        Validate.checkSender(sender) ??
        systemWriteError(operation) ??
        (owns(state, owner, sender.session) ? undefined : expired(sender.session))
      return refused === undefined
        ? Result.succeed({ id: WriteSession.keyOf(sender), command, data })
        : Propose.refusal(refused)
    })
  })

/** Owns the keys and sessions of the program itself, and of all callers where they are not told apart. */
const anyone = "anyone"

/** A caller has keys and sessions of its own, so a guessed key reaches no other caller's write. */
const ownerOf = ({ sent }: Request): string => sent?.owner ?? anyone

/** Whether `owner` has opened the session. One that is not known here is the log's to judge. */
const owns = ({ sessions }: State, owner: string, session: string): boolean => {
  const known = Tree.get(sessions, session)
  return known === undefined || known.owner === owner
}

const expired = (session: string): Refused => ({ _tag: "SessionExpired", session })

/** Gives an id to each document that is added without one: applying may not draw any. */
export const withIds = (
  random: SecureRandom.SecureRandom["Service"],
  operation: UserOperation
): Effect.Effect<UserOperation> => {
  if (operation._tag === "Batch")
    return Effect.map(
      Effect.forEach(operation.operations, (single) => withIds(random, single)),
      (operations) => ({ ...operation, operations: operations as typeof operation.operations })
    )
  const unnamed =
    operation._tag === "AddDocument" &&
    operation.newId === undefined &&
    operation.document["_id"] === undefined
  return unnamed
    ? Effect.map(random.ulid, (newId) => ({ ...operation, newId }))
    : Effect.succeed(operation)
}
