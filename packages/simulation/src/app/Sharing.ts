/**
 * Changes in place what calls get and give, and finds the objects that Distri shares with a program (SIM45).
 *
 * Any such value may be, or hold, a constant of the program, which must not change for good. So:
 *
 * - What a handler or caller has held is changed after the step, while the replicas are searched for a change, and is
 *   then restored. No other code runs in between. An object that no document holds is spared that (SIM67).
 * - `db`, `publish` and `offer` get copies of their arguments, which are changed for good as soon as they return. A commit
 *   that comes later must not have a trace of that.
 * - Two runs, reads or subscribers must not get one object. Only the outermost counts, since a schema may put
 *   its default value into both. A user counts only if Distri has decoded it for the call: `Me.as` and layers provide
 *   the program's own objects.
 */
import { DbWrite } from "@distri/functions/DbWrite"
import { type Intermediary, userKindOf } from "@distri/functions/node/Inspection"
import type { State } from "@distri/store/state/State"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import { copy, hasTrace, isChangeable, isData, scramble, whileScrambled } from "./inPlace.ts"
import { withSecondRuns } from "./keptReads.ts"
import { findChanged, ReplicaWatch } from "./ReplicaWatch.ts"
import { show, Violation } from "./Violation.ts"

const blame = "A program may change its values in place, so please report this as a bug in Distri"

export class Sharing {
  /** Since the last check, each with its description. */
  private held: Array<readonly [what: string, value: unknown]> = []
  private readonly owners = new WeakMap<object, object>()
  private readonly watch = new ReplicaWatch()
  private violation: Violation | undefined

  /** For the nodes. */
  get witness() {
    const witness = { handler: this.runHandler, db: this.callDb }
    return withSecondRuns(witness, (found) => (this.violation ??= found))
  }

  /** Notes a value that the program has held. `what`: "the result of Post". */
  note(what: string, value: unknown): void {
    if (typeof value === "object" && value !== null) this.held.push([what, value])
  }

  noteExit(name: string, exit: Exit.Exit<unknown, unknown>): void {
    if (Exit.isSuccess(exit)) this.note(`the result of ${name}`, exit.value)
    else this.note(`the error of ${name}`, Option.getOrUndefined(Cause.findErrorOption(exit.cause)))
  }

  /** Like `note`, for a value that only `owner` may get. `other`: what else may have got it. */
  noteOwn(what: string, value: unknown, other: string, owner: object = {}): void {
    this.note(what, value)
    if (!isChangeable(value) || !isData(value)) return
    if ((this.owners.get(value) ?? owner) !== owner)
      this.report(what, `is the same object as that of another ${other}`)
    this.owners.set(value, owner)
  }

  /** Fails if anything that was noted is shared. `replicas`: by the names of their nodes. */
  check(replicas: ReadonlyMap<string, State>): Effect.Effect<void, Violation> {
    const { added, all } = this.watch.update(replicas)
    const findShared = (value: unknown) =>
      whileScrambled(value, () => findChanged(all), this.watch.mayHold)
    const { held } = this
    this.held = []
    if (held.length > 0 && findShared(held.map(([, value]) => value)) !== undefined) {
      const isDamaged = findChanged(all) !== undefined
      const [what, value] = isDamaged
        ? ["a value that the program has changed"]
        : held.find(([, each]) => findShared(each))!
      const { place } = findShared(value)!
      this.report(what, `shares an object with ${place}: a change in place changes the replica`)
    }
    for (const watched of added) {
      const { document } = watched.stored
      if (!hasTrace(JSON.stringify(document))) continue
      const how = `was changed after the call, and ${watched.place} has the change: ${show(document)}`
      this.report("an argument of db or publish", how)
    }
    return this.violation ?? Effect.void
  }

  private report(subject: string, how: string): void {
    const detail = `${subject} ${how}. ${blame}`
    this.violation ??= new Violation({ rule: "Shared", subject, detail })
  }

  private readonly runHandler: Intermediary = (name, handler, [payload]) =>
    Effect.withFiber(({ context }) => {
      // A query gets the values of its guard, and of the handler that runs it.
      const isOwn = Option.isSome(Context.getOption(context, DbWrite))
      const note = (what: string, value: unknown, isDecoded: boolean) =>
        isOwn && isDecoded ? this.noteOwn(what, value, "run") : this.note(what, value)
      note(`the payload of ${name}`, payload, true)
      const [, service] = /^the handler of (.*)/s.exec(name) ?? []
      const decodedKind = service && userKindOf(context, service)
      context.mapUnsafe.forEach((user, key) => {
        if (key.startsWith("User/")) note(`the user of ${name}`, user, key === decodedKind)
      })
      return Effect.onExit(handler(payload), (exit) => Effect.sync(() => this.noteExit(name, exit)))
    })

  private readonly callDb: Intermediary = (name, method, args) => {
    this.note(`an argument of ${name}`, args)
    // The effect may run twice, so each run gets copies of these. `addAll` also takes an iterator.
    const kept = copy(args.map((arg) => (isIterator(arg) ? Array.from(arg) : arg)))
    return Effect.suspend(() => {
      const copies: Array<object> = []
      return Effect.onExit(method(...copy(kept, copies)), (exit) =>
        Effect.sync(() => {
          copies.forEach(scramble)
          this.noteExit(name, exit)
          if (Exit.isFailure(exit)) return
          for (const document of documentsIn(exit.value))
            this.noteOwn(`a document of ${name}`, document, "read")
        })
      )
    })
  }
}

const isIterator = (value: unknown): value is Iterable<unknown> =>
  Symbol.iterator in Object(value) && typeof Object(value).next === "function"

/** In the result of `get`, `getOrFail`, `find` or `page`. */
const documentsIn = (result: unknown): ReadonlyArray<unknown> => {
  const found = Option.isOption(result) ? Option.getOrUndefined(result) : result
  const isPage = !("_id" in Object(found)) && Array.isArray(Object(found).documents)
  return [isPage ? Object(found).documents : found].flat().filter((each) => "_id" in Object(each))
}
