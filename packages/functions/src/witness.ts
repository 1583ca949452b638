/**
 * Shows the simulator each value that passes between a program and Distri in a query, a mutation or a consumer. It
 * and `DroppedWrites.ts` also see where each write is called.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"

type Run = Effect.Effect<unknown, unknown>

/** Makes a call in the place of its caller. `name`: "the handler of Post", or "db(posts).get". */
export type Intermediary = (
  name: string,
  call: (...args: ReadonlyArray<any>) => Run,
  args: ReadonlyArray<unknown>
) => Run

/** Gets the effect of a write when it is made, and returns the one for the program. Frame 1 of `trace` is the call. */
export type WriteWitness = (name: string, effect: Run, trace: Error) => Run

interface Limits {
  readonly running?: number
  readonly rates: ReadonlyArray<{ readonly jobs: number; readonly perMs: number }>
}

/** The start of a job whose queue has limits. It has its slot while the document `id` has `claim`. */
export interface Attempt {
  readonly queue: string
  readonly group: string | undefined
  readonly limits: Limits
  readonly groupLimits: Limits
  readonly collection: string
  readonly id: string
  readonly claim: string
}

/** `handler` gets Distri's calls of the program, and `db` the program's calls of `db`, `publish` and `offer`. */
export const Witness = Context.Reference<
  | (Record<"handler" | "db", Intermediary> & {
      readonly write?: WriteWitness
      /** Returns what to call when the attempt ends. */
      readonly attempt?: (attempt: Attempt) => () => void
      /** The mutations that have left a write unrun. If it is present, a `WriteCounter` witnesses the others. */
      readonly traced?: WeakSet<object>
      /** In place of `write`, for a witness that needs no trace. */
      readonly count?: (effect: Run) => Run
    })
  | undefined
>("@distri/core/functions/Witness", { defaultValue: () => undefined })

export const passOn: Intermediary = (_name, call, args) => call(...args)

/** Counts the writes that one run has made, and not run. Their stack traces would make a mutation a fifth slower. */
export class WriteCounter {
  unrun = 0

  handler: Intermediary = passOn
  db: Intermediary = passOn

  count(effect: Run): Run {
    let hasRun = false
    this.unrun += 1
    return Effect.suspend(() => {
      if (!hasRun) this.unrun -= 1
      hasRun = true
      return effect
    })
  }
}

/** It looks for a witness when it is called, so that a run without one takes no further step. */
export const witnessed = <F extends (...args: never) => unknown>(
  kind: "handler" | "db",
  name: string,
  call: F
): F =>
  ((...args: never) => {
    const witness = Fiber.getCurrent()?.getRef(Witness)
    return witness === undefined ? call(...args) : witness[kind](name, call as never, args)
  }) as F

/** After an `await`, a program is on no fiber, and so has no context. The first of these gets its writes. */
export const outsideFibers = new Set<WriteWitness>()

/** For a function that is called only for its effect. The program must call the result itself: frames are counted. */
export const witnessedWrite = <F extends (...args: never) => unknown>(name: string, call: F): F =>
  ((...args: never) => {
    const effect = call(...args) as Run
    const fiber = Fiber.getCurrent()
    const witness = fiber?.getRef(Witness)
    if (witness?.count) return witness.count(effect)
    const write = fiber ? witness?.write : outsideFibers.values().next().value
    return write === undefined ? effect : write(name, effect, new Error())
  }) as F
