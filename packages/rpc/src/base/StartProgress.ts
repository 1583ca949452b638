/**
 * Tells how far the start of a node has come. The node sets the stage, and the parts that load data say so
 * meanwhile. The log, `distri stats` and `/health/ready` read it.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"

export interface Step {
  /** Completes "this node …". Anyone may read it, so it names no collection and no address. */
  readonly doing: string
  /** For the operator. */
  readonly detail?: string
  /** The node itself works towards being ready, as opposed to waiting for others. */
  readonly isWork: boolean
}

export class StartProgress {
  /** Undefined once the node is ready. */
  stage: Effect.Effect<Step> | undefined = undefined
  readonly #loads = new Set<() => Step>()

  /** The latest load that is under way, or else the stage. A node that is ready may load too, to catch up. */
  readonly current: Effect.Effect<Step | undefined> = Effect.suspend(() => {
    const load = Array.from(this.#loads).at(-1)
    return load ? Effect.sync(load) : (this.stage ?? Effect.undefined)
  })

  /** Reports `load` while `effect` runs. */
  during<A, E, R>(load: () => Step, effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.suspend(() => {
      this.#loads.add(load)
      return Effect.ensuring(
        effect,
        Effect.sync(() => this.#loads.delete(load))
      )
    })
  }
}

/** `CloudNode.layer` gives each node its own. Nobody reads the default. */
export const CurrentStart = Context.Reference<StartProgress>("@distri/core/CurrentStart", {
  defaultValue: () => new StartProgress()
})

/** Called when a node begins to start, for a program that has to answer for it before its layer is built. */
export const OnStart = Context.Reference<(progress: StartProgress) => void>(
  "@distri/core/OnStart",
  { defaultValue: () => () => {} }
)

export const describeStep = ({ detail, doing }: Step): string =>
  detail === undefined ? doing : `${doing} (${detail})`

/** Such as `43 % of 118.0 MB`. */
export const describeShare = (doneBytes: number, totalBytes: number): string =>
  `${Math.floor((100 * doneBytes) / Math.max(1, totalBytes))} % of ${(totalBytes / 1e6).toFixed(1)} MB`
