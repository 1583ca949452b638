/**
 * Sees all processes of a run from outside, and survives their crashes. The program tells it what it executes, and
 * each replica what it stores.
 *
 * Each execution of a step returns a _token_ of its own, such as `<r3.1#17>`. So a stored result is found in any
 * document, and names the execution that it came from.
 */
import { Database } from "@distri/core"
import type { Change } from "@distri/store/watch/Change"
import { Clock, Effect } from "effect"
import { Leases } from "../../src/storage/collections.ts"
import { leaseOf } from "../../src/workflows/pure/Claim.ts"
import * as Store from "../../src/workflows/store.ts"

const tokens = /<([^<>#]+)#\d+>/g

export class Witness {
  readonly problems: Array<string> = []
  /** How often each situation has occurred. */
  readonly coverage: Record<string, number> = {}
  /** The steps that have begun at least once. */
  readonly begun = new Set<string>()
  /** The token of each step whose result is stored. */
  readonly stored = new Map<string, string>()
  /** What each step has given to the steps after it. */
  readonly values = new Map<string, string>()
  /** The signals and groups of trees that a body has got past. */
  readonly passed = new Set<string>()
  /** The runs that are known to have started. */
  readonly reached = new Set<string>()
  #executions = 0
  readonly #sleepsFromMs = new Map<string, number>()
  readonly #takeovers = new Set<string>()

  count(situation: string): void {
    this.coverage[situation] = (this.coverage[situation] ?? 0) + 1
  }

  /** Returns the token of this execution. */
  executes(step: string): string {
    if (this.stored.has(step)) this.problems.push(`${step} runs again, and its result is stored`)
    if (this.begun.has(step)) this.count("steps that ran again without a stored result")
    this.begun.add(step)
    return `<${step}#${++this.#executions}>`
  }

  passes(step: string): void {
    this.passed.add(step)
  }

  gave(step: string, value: string): void {
    const earlier = this.values.get(step) ?? value
    if (earlier !== value) this.problems.push(`${step} has given ${earlier}, and now ${value}`)
    this.values.set(step, value)
  }

  fallsAsleep(step: string, nowMs: number): void {
    if (!this.#sleepsFromMs.has(step)) this.#sleepsFromMs.set(step, nowMs)
  }

  wakes(step: string, nowMs: number, sleepMs: number): void {
    const sleptMs = nowMs - this.#sleepsFromMs.get(step)!
    if (sleptMs < sleepMs) this.problems.push(`${step} has slept ${sleptMs} of ${sleepMs} ms`)
  }

  /** Follows the replica of a node. */
  readonly watch = Effect.map(Effect.all([Database, Clock.Clock]), ([{ host }, clock]) => {
    const leaseEnds = new Map<string, Date>()
    const isLive = (lease: string) => Number(leaseEnds.get(lease)) > clock.currentTimeMillisUnsafe()
    host!.onChanges({
      push: (_, changes) => {
        for (const change of changes) {
          if (change.kind === "dropped") continue
          if (change.collection !== Leases.collection) this.#onChange(change, isLive)
          else if (change.after === undefined) leaseEnds.delete(change.id)
          else leaseEnds.set(change.id, change.after.document["until"] as Date)
        }
      },
      reset: () => leaseEnds.clear()
    })
  })

  #onChange({ after, before, collection }: Change, isLive: (lease: string) => boolean): void {
    if (after === undefined) return
    for (const [token, step] of JSON.stringify(after.document).matchAll(tokens)) {
      const first = this.stored.get(step!) ?? token
      if (first !== token) this.problems.push(`${step} has stored both ${first} and ${token}`)
      this.stored.set(step!, first)
    }
    if (collection !== Store.runs || before === undefined) return
    const [{ claim: from, id }, { claim: to }] = [before.document, after.document] as [
      Store.Run,
      Store.Run
    ]
    if (!from || !to || leaseOf(from) === leaseOf(to)) return
    if (isLive(leaseOf(from)))
      this.problems.push(`the run ${id} is taken from an owner whose lease is live`)
    if (!this.#takeovers.has(from)) this.count("takeovers")
    this.#takeovers.add(from)
  }
}
