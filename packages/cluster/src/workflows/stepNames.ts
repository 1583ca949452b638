/**
 * Finds a step name that a replay uses twice (WF16).
 *
 * Compensations come from several executions of the body, and one that follows no single step may be collected from
 * two of them (`compensations.ts`). So two of one name are taken for the same only if no execution has added
 * both, and one of them has moved.
 */
import type { Compensation } from "./compensations.ts"

export class StepNames {
  readonly #ofBody = new Set<string>()
  readonly #ofPasses = new Set<string>()
  readonly #ofCompensations = new Map<string, Set<Compensation>>()

  /** Without `user`, the body takes it. False if the name is reused. */
  take(name: string, user: Compensation | undefined): boolean {
    if (this.#ofBody.has(name)) return false
    if (user === undefined) {
      this.#ofBody.add(name)
      return true
    }
    const users = this.#ofCompensations.get(name) ?? new Set()
    const differs = ({ executions }: Compensation) =>
      [...executions].some((each) => user.executions.has(each))
    if (this.#ofPasses.has(name) || [...users].some(differs)) return false
    if (users.size > 0 && ![...users, user].some(({ hasMoved }) => hasMoved)) return false
    this.#ofCompensations.set(name, users.add(user))
    return true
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
