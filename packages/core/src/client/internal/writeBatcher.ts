/**
 * Sends the writes that begin in one turn together: a request costs much more than a write.
 *
 * Each stays what it is by itself: its number in the session makes it take effect once, whatever
 * happens to the others, and the call that carries it may be repeated for all of them.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import * as Scheduler from "effect/Scheduler"
import type { Written } from "@distri/store/command/Result"
import type { WriteError } from "../../database/DatabaseError.ts"
import { ExecuteAll } from "../../database/DatabaseServices.ts"
import { DeadlineExceeded } from "../../rpc/RpcError.ts"
import { type CallError, CloudUnreachable, UnknownOutcome } from "../CallError.ts"
import { resolveUnknownOutcome } from "./call.ts"
import type { Answered, CallDetailed } from "./remoteDocuments.ts"
import { BatchScheduler, giveUp, isAwaited, type Operation } from "./batchScheduler.ts"

/** Of many that begin together, some are on their way while the first are answered. */
const requestMax = 32
/** So much still travels in the frame of its request. A larger write goes alone. */
const requestMaxBytes = 60 * 1024
/** Writes whose time ends so close together, in ms and of what they have, share the earlier deadline. */
const sameMs = 100
const sameShare = 0.05

type Failure = WriteError | CallError

export type Answer = Exit.Exit<Written, Failure>

interface Write extends Operation<Answer> {
  /** Names the write, to ask about it again. */
  readonly key: string
  readonly command: Uint8Array
  readonly timeoutMs: number
}

/** Runs with the scope. Returns what sends one write, encoded as a command, and waits for its answer. */
export const make = Effect.fnUntraced(function* (ask: CallDetailed) {
  const dispatcher = (yield* Scheduler.Scheduler).makeDispatcher()
  const writes = new Writes(ask, Effect.runForkWith(yield* Effect.context<never>()), (task) =>
    dispatcher.scheduleTask(task, 0)
  )
  yield* Effect.addFinalizer(() => writes.close)
  const begin = writes.begin.bind(writes)
  return Object.assign(
    (key: string, command: Uint8Array, timeoutMs: number) =>
      Effect.callback<Written, Failure>((resume) => begin(key, command, timeoutMs, resume)),
    { begin }
  )
})

type Fork = <A, E>(request: Effect.Effect<A, E>) => Fiber.Fiber<A, E>

class Writes {
  readonly #ask: CallDetailed
  readonly #fork: Fork
  readonly #soon: (task: () => void) => void
  #begun: Array<Write> = []
  readonly #scheduler = new BatchScheduler(
    () => this.#sendBegun(),
    () => this.#begun.length > 0
  )
  #isClosed = false

  constructor(ask: CallDetailed, fork: Fork, soon: (task: () => void) => void) {
    this.#ask = ask
    this.#fork = fork
    this.#soon = soon
  }

  /** Returns what gives the write up. */
  begin(
    key: string,
    command: Uint8Array,
    timeoutMs: number,
    answer: (answer: Answer) => void
  ): Effect.Effect<void> {
    if (this.#isClosed) {
      answer(closed)
      return Effect.void
    }
    const write: Write = { key, command, timeoutMs, answer, abandon: undefined }
    this.#begun.push(write)
    if (this.#begun.length === 1) this.#scheduler.begin(this.#soon)
    return giveUp(write)
  }

  /** Ends when all writes are answered. */
  readonly close: Effect.Effect<void> = Effect.suspend(() => {
    this.#isClosed = true
    for (const { answer } of this.#begun) answer?.(closed)
    this.#begun = []
    return this.#scheduler.interruptAll
  })

  #sendBegun(): void {
    const writes = this.#begun.filter(isAwaited)
    this.#begun = []
    for (const group of groups(writes)) this.#send(group)
  }

  #send(writes: ReadonlyArray<Write>): void {
    const commands = writes.map(({ command }) => command)
    const timeout = writes.reduce((least, { timeoutMs }) => Math.min(least, timeoutMs), Infinity)
    const request = this.#fork(this.#ask(ExecuteAll, { commands }, { timeout }))
    this.#scheduler.follow(request, writes, (exit) => {
      for (const [at, write] of writes.entries()) write.answer?.(answerOf(exit, at, write))
    })
  }
}

const service = ExecuteAll._tag

/** In the order in which they began, as far as sizes and deadlines let them go together. */
const groups = (writes: ReadonlyArray<Write>): ReadonlyArray<ReadonlyArray<Write>> => {
  const found: Array<Array<Write>> = []
  let bytes = 0
  for (const write of writes) {
    const last = found.at(-1)
    bytes += write.command.length
    const fits =
      last !== undefined &&
      last.length < requestMax &&
      bytes <= requestMaxBytes &&
      isClose(last[0]!.timeoutMs, write.timeoutMs)
    if (fits) last.push(write)
    else {
      found.push([write])
      bytes = write.command.length
    }
  }
  return found
}

const isClose = (one: number, other: number): boolean =>
  Math.abs(one - other) <= Math.min(sameMs, sameShare * Math.max(one, other))

const answerOf = (
  exit: Exit.Exit<Answered<typeof ExecuteAll>, Failure>,
  at: number,
  { key }: Write
): Answer => {
  if (Exit.isSuccess(exit)) {
    const { unknownOutcome, value } = exit.value
    const outcome = value[at]
    if (outcome?._tag === "Written") return Exit.succeed(outcome)
    return outcome === undefined
      ? unknown(key, "a node that answered less than it was asked")
      : Exit.fail(named(resolveUnknownOutcome(service, unknownOutcome, outcome), key))
  }
  const { cause } = exit
  if (Cause.hasInterruptsOnly(cause)) return unknown(key, "this client")
  return Exit.failCause(Cause.map(cause, (error) => named(error, key)))
}

const unknown = (idempotencyKey: string, node: string) =>
  Exit.fail(new UnknownOutcome({ service, node, idempotencyKey }))

/** Of a client that has ended. */
const closed = Exit.fail(new CloudUnreachable({ service, tried: [] }))

/** What ended the request, as it is to be told about one of its writes. */
const named = (error: Failure, key: string): Failure => {
  if (error._tag === "UnknownOutcome")
    return new UnknownOutcome({ service: error.service, node: error.node, idempotencyKey: key })
  if (error._tag === "DeadlineExceeded")
    return new DeadlineExceeded({
      service: error.service,
      started: error.started,
      idempotencyKey: key
    })
  return error
}
