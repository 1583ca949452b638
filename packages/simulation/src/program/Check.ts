/**
 * The checks that can be passed to `Sim.run`. Even without a check, a run reports that a program failed, that
 * it exceeded `Options.budget`, that a node's replica has differed, or that the program used a real timer or real
 * I/O.
 */
import type * as Context from "effect/Context"
import * as Result from "effect/Result"
import * as Linearizability from "../checker/Linearizability.ts"
import type { Model } from "../checker/Model.ts"
import type { Operation } from "../checker/Operation.ts"

/** A node's state as `Program.digest` summarizes it, or the reason why none is available. */
export type Digest = Result.Result<string, string>

/**
 * A run as its checks see it.
 *
 * @category models
 */
export interface World<Input, Output> {
  /** Simulated milliseconds since the start. */
  readonly nowMs: number
  /** What the clients recorded so far. */
  readonly history: () => ReadonlyArray<Operation<Input, Output>>
  /** A description of each node or client that is stalled (see `noStalls`). Empty until the run ends. */
  readonly stalled: ReadonlyArray<string>
  /** The result of `Program.digest` for every node, by node name. Empty until the run ends. */
  readonly digests: ReadonlyMap<string, Digest>
  /** Messages logged at level Error or Fatal, each with the machine's name. */
  readonly errors: ReadonlyArray<string>
  /**
   * For how long these machines have all been running, with no fault on them or on a link between them.
   * With it, a check can require progress while other machines fail.
   */
  readonly healthyForMs: (machines: ReadonlyArray<string>) => number
  /** The services of each node that is built and not about to stop, by name. */
  readonly running: () => ReadonlyMap<string, Context.Context<any>>
}

/** @category models */
export interface Check<in Input, in Output> {
  /** The name in reports. Shrinking treats failures with the same name as the same failure. */
  readonly rule: string
  /** Returns a description of the violation, or undefined. */
  readonly problem: (world: World<Input, Output>) => string | undefined
  /** `end` (the default) checks at the end of the run. `always` also checks every 100 simulated ms. */
  readonly when?: "always" | "end"
}

/**
 * Checks that, after the faults end, every call succeeds or fails, every client stops when asked, and every
 * node finishes building its layer.
 *
 * @category checks
 */
export const noStalls: Check<unknown, unknown> = {
  rule: "Stalled",
  problem: ({ stalled }) => (stalled.length === 0 ? undefined : stalled.join("; "))
}

/**
 * Checks that no program logs at level Error or Fatal.
 *
 * @category checks
 */
export const noErrors: Check<unknown, unknown> = {
  rule: "ErrorLogged",
  problem: ({ errors }) => errors[0],
  when: "always"
}

/**
 * Checks that the clients' recorded operations are linearizable with respect to `model`.
 *
 * @category checks
 */
export const linearizable = <State, Input, Output>(
  model: Model<State, Input, Output>,
  options: Linearizability.Options = {}
): Check<Input, Output> => ({
  rule: "Linearizable",
  problem: ({ history }) => {
    const report = Linearizability.check(model, history(), options)
    return report._tag === "Linearizable" ? undefined : Linearizability.describe(model, report)
  }
})

/**
 * Checks that the program's `digest` returns the same value on all nodes at the end.
 *
 * @category checks
 */
export const stateMachinesAgree: Check<unknown, unknown> = {
  rule: "StateMachinesAgree",
  problem: ({ digests }) => {
    if (digests.size === 0) return "no digests to compare: the program has no digest option"
    const descriptions = Array.from(digests, ([name, digest]) =>
      Result.match(digest, {
        onSuccess: (state) => `${name} has ${state}`,
        onFailure: (reason) => `${name} has no digest, because ${reason}`
      })
    )
    const states = new Set([...digests.values()].map(Result.getOrUndefined))
    return states.size === 1 && !states.has(undefined)
      ? undefined
      : `the states differ: ${descriptions.join(", ")}`
  }
}

/**
 * Defines a custom check. By default it runs every 100 simulated ms and at the end.
 *
 * @category checks
 */
export const invariant = <Input, Output>(
  rule: string,
  problem: Check<Input, Output>["problem"],
  when: "always" | "end" = "always"
): Check<Input, Output> => ({ rule, problem, when })
