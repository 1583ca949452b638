/** The node's end of one thread: sends it a call, takes its replies, and notices when it has failed. */
import * as Cause from "effect/Cause"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { type ClonedError, cloneCause, restoreError } from "./cloning.ts"
import type { Call, FromThread, Reply, ToThread } from "./messages.ts"
import { namesOf, type Program, schemasOf } from "./runner.ts"
import { Replay } from "./telemetry.ts"

/** What a platform tells of a thread that it has started. */
export interface Listener {
  /** Whether the thread is starting, or running a call. */
  readonly isBusy: boolean
  readonly hasEnded: boolean
  onMessage(message: FromThread): void
  /** `what` continues "the thread", and is shown to the caller. `cause` is only logged. */
  onFailure(what: string, cause?: unknown): void
}

/** Starts a thread, and returns the function that posts to it. Closing the scope ends the thread by force. */
export type Spawn = (
  listener: Listener
) => Effect.Effect<(message: ToThread) => void, never, Scope.Scope>

/** If all work of a call ends this soon after its outcome or interruption, the thread stays, with whatever that has loaded. */
const interruptTimeout = "250 millis"
/** For the finalizers of the handlers' layer. */
const closeTimeout = "2 seconds"
const startProgressInterval = "10 seconds"

export class Thread implements Listener {
  isBusy = true
  /** If true, the thread takes no further call. */
  hasEnded = false
  #isExitingIdle = false
  /** Whether the handler has ended, and only the work that it has left behind still runs. */
  #isSettling = false
  readonly #names: string
  readonly #context: Context.Context<never>
  readonly #idleReplay: Replay
  #replay: Replay
  #post: (message: ToThread) => void = () => {}
  readonly #unread: Array<Reply> = []
  #resume: ((reply: Effect.Effect<Reply>) => void) | undefined

  private constructor(names: string, context: Context.Context<never>) {
    this.#names = names
    this.#context = context
    this.#replay = this.#idleReplay = new Replay(context)
  }

  /** Returns once the thread has built its handlers. Dies if it cannot. */
  static readonly start: (
    program: Program,
    spawn: Spawn
  ) => Effect.Effect<Thread, never, Scope.Scope> = Effect.fnUntraced(function* (program, spawn) {
    const names = namesOf(program)
    const thread = new Thread(names, yield* Effect.context<never>())
    thread.#post = yield* spawn(thread)
    yield* Effect.addFinalizer(() => thread.#close())
    const logProgress = Effect.logInfo(`a thread for ${names} is still building its handlers`).pipe(
      Effect.delay(startProgressInterval),
      Effect.forever
    )
    const reply = yield* Effect.raceFirst(thread.#nextReply, logProgress)
    if (reply._tag === "Ready" && reply.schemas === schemasOf(program)) return thread
    thread.hasEnded = true
    const error = reply._tag === "Died" ? reply.error : changedModule
    const message = `a thread for ${names} could not start: ${error.message}`
    const stack = error.stack?.replace(error.message, () => message)
    return yield* Effect.die(restoreError({ ...error, message, stack }))
  })

  /** Sends a call, and waits for the first reply. Its logs and spans appear in `context`. `endCall` must follow. */
  call(call: Call, context: Context.Context<never>): Effect.Effect<Reply> {
    this.isBusy = true
    this.#isSettling = false
    this.#replay = new Replay(context)
    return this.#ask(call)
  }

  /** The reply that follows `Items`. */
  readonly continue: Effect.Effect<Reply> = Effect.suspend(() => this.#ask({ _tag: "Continue" }))

  /** Interrupts the handler if it still runs. If its work goes on, as in a loop or a promise, the thread `hasEnded` (TH4). */
  readonly endCall: Effect.Effect<void> = Effect.suspend(() => {
    if (!this.isBusy || this.hasEnded) return Effect.succeed(this.#forgetCall())
    const reason = this.#isSettling
      ? "it was still computing or waiting after its call had ended. Await or cancel the promises, timers and fibers that a call starts, and start background work in the layer"
      : `its call was cancelled or timed out, and did not stop within ${interruptTimeout}`
    this.#post({ _tag: "Interrupt" })
    return Effect.repeat(this.#nextReply, { while: () => this.isBusy }).pipe(
      Effect.interruptible,
      Effect.timeoutOption(interruptTimeout),
      Effect.map(() => this.#forgetCall()),
      Effect.flatMap(() =>
        this.isBusy
          ? Effect.logWarning(`a thread for ${this.#names} is replaced, because ${reason}`)
          : Effect.void
      )
    )
  })

  onMessage(message: FromThread): void {
    if (this.hasEnded) return
    switch (message._tag) {
      case "Logged":
      case "SpanStarted":
      case "SpanEnded":
        return this.#replay.add(message)
      case "ExitingIdle":
        return void (this.#isExitingIdle = true)
      default:
        return this.#deliver(message)
    }
  }

  onFailure(what: string, cause?: unknown): void {
    if (this.hasEnded) return
    this.hasEnded = true
    const reason = `its thread ${what}`
    const error: ClonedError = {
      name: "Error",
      message: reason,
      cause: cause === undefined ? undefined : cloneCause(Cause.die(cause))
    }
    if (!this.isBusy || this.#isExitingIdle)
      Effect.runForkWith(this.#context)(
        Effect.logError(`an idle thread for ${this.#names} failed`, Cause.die(restoreError(error)))
      )
    this.#deliver(
      this.#isExitingIdle
        ? { _tag: "Redirected", reason, started: false }
        : { _tag: "Died", error, reason }
    )
  }

  #deliver(reply: Reply) {
    this.#isSettling = "isSettling" in reply
    this.isBusy = reply._tag === "Items" || this.#isSettling
    const resume = this.#resume
    this.#resume = undefined
    if (resume === undefined) this.#unread.push(reply)
    else resume(Effect.succeed(reply))
  }

  readonly #nextReply = Effect.callback<Reply>((resume) => {
    const reply = this.#unread.shift()
    if (reply !== undefined) return resume(Effect.succeed(reply))
    this.#resume = resume
    return Effect.sync(() => void (this.#resume = undefined))
  })

  #ask(message: ToThread) {
    this.#post(message)
    return this.#nextReply
  }

  #forgetCall() {
    this.hasEnded ||= this.isBusy
    this.#unread.length = 0
    this.#replay.finish()
    this.#replay = this.#idleReplay
  }

  #close() {
    const closed: Effect.Effect<unknown> =
      this.hasEnded || this.isBusy
        ? Effect.void
        : Effect.timeoutOption(Effect.interruptible(this.#ask({ _tag: "Close" })), closeTimeout)
    return Effect.map(closed, () => void (this.hasEnded = true))
  }
}

const changedModule: ClonedError = {
  name: "Error",
  message: "the schemas in its module have changed since this process started; restart the process"
}
