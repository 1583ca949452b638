/**
 * Finds a step name that a replay uses twice (WF16).
 *
 * Compensations come from several executions of the body, and one that follows no single step may be collected from
 * two of them (`compensations.ts`). So two are known to differ only if one execution has added both. If one has
 * moved, they are taken for the same.
 */
import type { Compensation } from "./compensations.ts"

export class StepNames {
  readonly #ofBody = new Set<string>()
  readonly #ofPasses = new Set<string>()
  readonly #ofCompensations = new Map<string, Set<Compensation>>()

  /** Without `user`, the body takes it. `shared`: a compensation has it that may be the same as `user`. */
  take(name: string, user: Compensation | undefined): "free" | "shared" | "reused" {
    if (this.#ofBody.has(name)) return "reused"
    if (user === undefined) {
      this.#ofBody.add(name)
      return "free"
    }
    const users = this.#ofCompensations.get(name) ?? new Set()
    const differs = ({ executions }: Compensation) =>
      [...executions].some((each) => user.executions.has(each))
    if (this.#ofPasses.has(name) || [...users].some(differs)) return "reused"
    this.#ofCompensations.set(name, users.add(user))
    return users.size > 1 && ![...users].some(({ hasMoved }) => hasMoved) ? "shared" : "free"
  }

  release(name: string, user: Compensation | undefined): void {
    if (user === undefined) this.#ofBody.delete(name)
    else this.#ofCompensations.get(name)!.delete(user)
  }

  /** A pass repeats the body, so its names clash only with those of compensations. */
  recall(name: string): void {
    this.#ofPasses.add(name)
  }
}
