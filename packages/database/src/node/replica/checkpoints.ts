/**
 * Gives nodes under load a version in common. They apply the log in different batches, so each also ends a batch
 * where the log's time enters a new window, and remembers its digest there. That needs no entry in the log.
 */
import {
  type Applied,
  type AppliedBatch,
  applyInSteps,
  type Entry
} from "@distri/store/apply/apply"
import { digestInSteps } from "@distri/store/state/Digest"
import type { State } from "@distri/store/state/State"
import * as Work from "@distri/store/Work"
import type { Digest } from "../pure/Majority.ts"

/** Every release must have the same, or their nodes have no checkpoints in common. */
const windowMs = 2000
/** Under steady writes, a node that lags by up to a minute can be compared. */
const checkpointsMax = 32

const windowOf = ({ time }: { readonly time: number }) => Math.floor(time / windowMs)

export class Checkpoints {
  /** The newest first. */
  #digests: ReadonlyArray<Digest> = []

  /** The digests of `current` and of the checkpoints before it. An idle cloud has the former in common. */
  upTo(current: State): Work.Work<ReadonlyArray<Digest>> {
    const earlier = this.#digests.filter(({ version }) => version < current.index)
    return Work.andThen(digestOf(current), (digest) => [digest, ...earlier])
  }

  clear(): void {
    this.#digests = []
  }

  /** Like `applyInSteps`. `adopted` has the results of the entries between `before` and `entries`. */
  apply(
    before: State,
    adopted: ReadonlyArray<Applied>,
    entries: ReadonlyArray<Entry>
  ): Work.Work<AppliedBatch> {
    if (adopted.length === 0) return this.#apply(before, entries)
    const adopting = Work.reduce(adopted, before, (previous, { state }) =>
      windowOf(state) === windowOf(previous)
        ? state
        : Work.andThen(this.#record(previous), () => state)
    )
    return Work.andThen(adopting, (last) =>
      Work.andThen(this.#apply(last, entries), ({ applied, state }) => ({
        state,
        applied: [...adopted, ...applied]
      }))
    )
  }

  #record(state: State): Work.Work<void> {
    return Work.andThen(digestOf(state), (digest) => {
      this.#digests = [digest, ...this.#digests].slice(0, checkpointsMax)
    })
  }

  /** Records only the last checkpoint of a batch. */
  #apply(before: State, entries: ReadonlyArray<Entry>): Work.Work<AppliedBatch> {
    const window = windowOf(entries.at(-1) ?? before)
    if (window === windowOf(before)) return applyInSteps(before, entries)
    const at = entries.findIndex((entry) => windowOf(entry) === window)
    return Work.andThen(applyInSteps(before, entries.slice(0, at)), (first) =>
      Work.andThen(this.#record(first.state), () =>
        Work.andThen(applyInSteps(first.state, entries.slice(at)), ({ applied, state }) => ({
          state,
          applied: first.applied.concat(applied)
        }))
      )
    )
  }
}

const digestOf = (state: State): Work.Work<Digest> =>
  Work.andThen(digestInSteps(state), (digest) => ({ version: state.index, digest }))
