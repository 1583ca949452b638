import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { identity } from "effect/Function"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { recall, unremembered } from "@distri/store/apply/deduplication"
import { type Command, language, type Operation, type Sender } from "@distri/store/command/Command"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import { commandMaxBytes } from "@distri/store/command/Limits"
import { Refusal, type Refused } from "@distri/store/command/Refusal"
import type { Result as Outcome, Written } from "@distri/store/command/Result"
import type { State } from "@distri/store/state/State"
import type { LogIndex } from "@distri/store/value/LogIndex"
import * as Work from "@distri/store/Work"
import {
  Ambiguous,
  TooLarge,
  type Unavailable,
  type AppendError,
  ReplicatedLog
} from "../../log/ReplicatedLog.ts"
import type { WriteError } from "../DatabaseError.ts"
import { limitError, type Limits, needsNoRoom } from "./limits.ts"
import type { Pacer } from "./pacer.ts"
import type { Replica } from "./replica.ts"
import {
  canGoElsewhere,
  hopeMs,
  inTimeMs,
  hope,
  isLeaderless,
  isPostponed,
  patience,
  persistence
} from "./retryPolicy.ts"

/** Puts operations into the log, and waits for what they come to on `copy`. */
export const make = Effect.fnUntraced(function* (copy: Replica, limits: Limits, pacer: Pacer) {
  const placed = yield* makeAppender(copy, limits)
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6

  /** What the entry at `index` came to, once `copy` has it. */
  const resultOf = (state: State, at: LogIndex, proposal: Proposal, inDoubt: boolean) =>
    answer(copy.resultAt(at) ?? recall(state, proposal.command.sender), proposal.id, inDoubt)

  const one = Effect.fnUntraced(function* (
    operation: Operation,
    sender: Sender,
    id: string,
    timeout: Duration.Input,
    from: Caller
  ): Effect.fn.Return<Written, WriteError> {
    yield* copy.running
    const caller = inTime(from, timeout)
    const made = yield* pacer.start(() => encoded({ language, sender, operation }, id))
    const proposal = yield* Effect.fromResult(made)
    const { inDoubt, place } = yield* placed.one(proposal, timeout, caller)
    if (typeof place !== "number") return yield* Effect.fromResult(answer(place, id))
    // It is in the log, so from here on a failure says nothing about the write.
    const after = yield* Effect.mapError(
      appliedFor(copy, caller, place, timeout),
      () => new Ambiguous({ id })
    )
    return yield* Effect.fromResult(resultOf(after, place, proposal, inDoubt))
  })

  return {
    /** Proposes on behalf of `sender`, and gives up after `timeout`. */
    one: (...asked: Parameters<typeof one>) => {
      const [, , id, timeout] = asked
      return Effect.timeoutOrElse(one(...asked), {
        duration: inTimeMs(timeout),
        orElse: () => Effect.fail(new Ambiguous({ id }))
      })
    },
    /** Proposes all at once, for a caller from afar, and says what each came to. */
    all: together(copy, placed, nowMs, resultOf)
  }
})

export type Propose = Effect.Success<ReturnType<typeof make>>

type Outcomes = ReadonlyArray<Result.Result<Written, WriteError>>

const together = (
  copy: Replica,
  placed: Effect.Success<ReturnType<typeof makeAppender>>,
  nowMs: () => number,
  resultOf: (
    after: State,
    place: LogIndex,
    proposal: Proposal,
    inDoubt: boolean
  ) => Result.Result<Written, WriteError>
) => {
  const outcomes = (
    proposals: ReadonlyArray<Proposal>,
    places: ReadonlyArray<Result.Result<Placed, WriteError>>
  ): Outcomes => {
    const after = copy.current()
    return places.map((each, at): Result.Result<Written, WriteError> => {
      if (Result.isFailure(each)) return Result.fail(each.failure)
      const { inDoubt, place } = each.success
      const proposal = proposals[at]!
      if (typeof place !== "number") return answer(place, proposal.id)
      return place <= after.index
        ? resultOf(after, place, proposal, inDoubt)
        : Result.fail(new Ambiguous({ id: proposal.id }))
    })
  }

  const all = (
    proposals: ReadonlyArray<Proposal>,
    timeout: Duration.Input,
    limited: (left: Effect.Effect<Outcomes>) => Effect.Effect<Outcomes>
  ): Effect.Effect<Outcomes> =>
    Effect.flatMap(placed.together(proposals, inTimeMs(timeout)), (tried) => {
      // The leader has applied them by the time that it tells their places.
      if (tried.every(isPlaced) && lastOf(tried) <= copy.current().index)
        return Effect.succeed(outcomes(proposals, tried))
      const caller = inTime("afar", timeout)
      return limited(
        Effect.flatMap(placed.finish(proposals, tried, timeout, caller), (places) =>
          Effect.map(Effect.ignore(appliedFor(copy, caller, lastOf(places), timeout)), () =>
            outcomes(proposals, places)
          )
        )
      )
    })

  return (
    proposals: ReadonlyArray<Proposal>,
    timeout: Duration.Input
  ): Effect.Effect<Outcomes, Unavailable> => {
    const startMs = nowMs()
    const limited = (wait: Effect.Effect<Outcomes>) =>
      Effect.timeoutOrElse(wait, {
        duration: Math.max(0, inTimeMs(timeout) - (nowMs() - startMs)),
        orElse: () => Effect.succeed(proposals.map(({ id }) => Result.fail(new Ambiguous({ id }))))
      })
    const isLoose = Duration.toMillis(timeout) >= looseMinMs
    return Effect.andThen(
      copy.running,
      isLoose ? all(proposals, timeout, limited) : limited(all(proposals, timeout, identity))
    )
  }
}

/** The log ends a wait to a tick. A caller with so much time needs no timer of its own. */
const looseMinMs = 4000

const lastOf = (places: ReadonlyArray<Result.Result<Placed, WriteError>>): LogIndex =>
  places.reduce<number>((last, each) => {
    const place = Result.isSuccess(each) ? each.success.place : 0
    return typeof place === "number" ? Math.max(last, place) : last
  }, 0) as LogIndex

type Copy = Pick<Replica, "applied" | "progress">

/** The copy once it has `index`, or a failure as soon as its caller is better off elsewhere. */
const appliedFor = (copy: Copy, caller: Caller, index: LogIndex, timeout: Duration.Input) => {
  const applied = copy.applied(index)
  return caller === "inside"
    ? applied
    : Effect.raceFirst(applied, standsStill(copy, hopeMs(timeout)))
}

/** Fails once the copy has not moved for so long: the disk of this node may hang. */
const standsStill = (copy: Copy, ms: number): Effect.Effect<never, Cause.TimeoutError> =>
  Effect.suspend(() => {
    const before = copy.progress()
    const look = Effect.suspend(() =>
      copy.progress() === before ? Effect.fail(new Cause.TimeoutError()) : standsStill(copy, ms)
    )
    return Effect.andThen(Effect.sleep(ms), look)
  })

/** A caller without the time to go elsewhere is treated as one that cannot. */
const inTime = (caller: Caller, timeout: Duration.Input): Caller =>
  canGoElsewhere(timeout) ? caller : "inside"

const encoded = (command: Command, id: string): Work.Work<Result.Result<Proposal, WriteError>> => {
  const data = CommandCodec.encode(command)
  // What no node could read back would stop all of them, for good.
  return Work.andThen(decode(data), (read) => Result.map(read, () => ({ id, command, data })))
}

/** The command of bytes that may go into the log. */
export const decode = (data: Uint8Array): Work.Work<Result.Result<Command, WriteError>> =>
  Work.costing(data.length, () => decodeNow(data))

const decodeNow = (data: Uint8Array): Result.Result<Command, WriteError> => {
  if (data.length > commandMaxBytes)
    return Result.fail(new TooLarge({ bytes: data.length, maxBytes: commandMaxBytes }))
  const decoded = CommandCodec.decode(data)
  return decoded._tag === "Known"
    ? Result.succeed(decoded.command)
    : refusal({ _tag: "InvalidCommand", path: "", issue: decoded.issue })
}

const toRefusal = Schema.decodeSync(Refusal)
export const refusal = (refused: Refused) => Result.fail(toRefusal(refused))

/** `inDoubt`: an earlier attempt may have run. */
const answer = (
  outcome: Outcome | undefined,
  id: string,
  inDoubt = false
): Result.Result<Written, WriteError> => {
  if (outcome === undefined) return Result.fail(new Ambiguous({ id }))
  // It says that this attempt did not run, and nothing of the one before.
  if (inDoubt && unremembered.includes(outcome._tag)) return Result.fail(new Ambiguous({ id }))
  return outcome._tag === "Written" ? Result.succeed(outcome) : refusal(outcome)
}

/** Whether the caller of a write can ask another node in time ("afar") or only this one ("inside"). */
export type Caller = "inside" | "afar"

/** A checked command, its bytes for the log, and the id that makes repeating it safe. */
export interface Proposal {
  readonly id: string
  readonly command: Command
  readonly data: Uint8Array
}

/** Where a command is in the log, or what it came to before. */
export interface Placed {
  readonly place: LogIndex | Outcome
  /** An earlier attempt may be in the log as well. */
  readonly inDoubt: boolean
}

/** What a first try came to: an answer, why it failed, or nothing where there was none. */
export type Tried = Result.Result<Placed, WriteError> | AppendError | undefined

export const isPlaced = (tried: Tried): tried is Result.Result<Placed, WriteError> =>
  Result.isResult(tried)

/** Puts commands into the log, unless they were answered before or there is no room for them. */
const makeAppender = Effect.fnUntraced(function* (copy: Replica, limits: Limits) {
  const log = yield* ReplicatedLog

  /** The answer, if it does not take the log to know it. */
  const sooner = ({ command }: Proposal): Result.Result<Placed, WriteError> | undefined => {
    const before = copy.current()
    // Answered before: the log need not carry it again.
    const known = recall(before, command.sender)
    if (known !== undefined) return Result.succeed({ place: known, inDoubt: false })
    const refused = limitError(before, command, limits)
    if (refused !== undefined && needsNoRoom(command.operation)) return undefined
    return refused === undefined ? undefined : Result.fail(refused)
  }

  const one = (
    proposal: Proposal,
    timeout: Duration.Input,
    caller: Caller
  ): Effect.Effect<Placed, WriteError> => {
    const known = sooner(proposal)
    return known === undefined ? placed(log, proposal, timeout, caller) : Effect.fromResult(known)
  }

  /**
   * The first try of each. While this node leads they enter the log together, in one wait that ends with
   * the deadline, or a tick of the log later.
   */
  const together = (
    proposals: ReadonlyArray<Proposal>,
    deadline: Duration.Input
  ): Effect.Effect<ReadonlyArray<Tried>> => {
    const known = proposals.map(sooner)
    const asked = proposals.filter((_, at) => known[at] === undefined)
    const appended = asked.length === 0 ? undefined : log.appendAll?.(asked, deadline)
    if (appended === undefined) return Effect.succeed(known)
    return Effect.map(appended, (answers) => {
      let next = 0
      return known.map((place): Tried => {
        if (place !== undefined) return place
        const answer = answers[next++]
        return typeof answer === "number"
          ? Result.succeed({ place: answer, inDoubt: false })
          : answer
      })
    })
  }

  /** Goes on with those that need more than the first try, one by one. */
  const finish = (
    proposals: ReadonlyArray<Proposal>,
    tried: ReadonlyArray<Tried>,
    timeout: Duration.Input,
    caller: Caller
  ): Effect.Effect<ReadonlyArray<Result.Result<Placed, WriteError>>> =>
    Effect.forEach(
      tried,
      (first, at) =>
        isPlaced(first)
          ? Effect.succeed(first)
          : Effect.result(placed(log, proposals[at]!, timeout, caller, first)),
      { concurrency: "unbounded" }
    )
  return { one, together, finish }
})

/**
 * Appends the command, and goes on trying as long as that may help. `first`: how the first attempt
 * ended, if there was one.
 */
const placed = (
  log: ReplicatedLog["Service"],
  { data, id }: Proposal,
  timeout: Duration.Input,
  caller: Caller,
  first?: AppendError
): Effect.Effect<Placed, WriteError> => {
  const once = log.append(data, { id, deadline: timeout })
  // Repeating it is safe: the id stays the same.
  const append = (schedule: typeof patience, begun: typeof once = once) =>
    Effect.catchIf(begun, isPostponed, () =>
      Effect.retry(once, { while: isPostponed, schedule: schedule(timeout) })
    )
  const again = () =>
    caller === "inside"
      ? Effect.retry(append(patience), persistence(timeout))
      : Effect.retry(append(hope), {
          while: (error) => error._tag !== "Unavailable" || !isLeaderless(error),
          schedule: persistence(timeout)
        })
  return append(patience, first === undefined ? once : Effect.fail(first)).pipe(
    Effect.map((place): Placed => ({ place, inDoubt: false })),
    Effect.catchTag("Ambiguous", () =>
      again().pipe(
        Effect.map((place): Placed => ({ place, inDoubt: true })),
        // An earlier attempt may be in the log, whatever a later one is refused for.
        Effect.mapError(() => new Ambiguous({ id }))
      )
    )
  )
}
