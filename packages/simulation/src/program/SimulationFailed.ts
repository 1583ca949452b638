/** What the searches of `Sim` share: their error, and the environment variables that repeat a failure. */
import * as Config from "effect/Config"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { InvalidRun } from "./Options.ts"

/**
 * A run reported a violation. `text` describes it, and how to reproduce it (see `Failure.text`).
 *
 * @category errors
 */
export class SimulationFailed extends Schema.TaggedError<SimulationFailed>()("SimulationFailed", {
  text: Schema.String
}) {
  override get message() {
    return this.text
  }
}

export const readEnvironmentInt = (name: string) =>
  Config.option(Config.Int(name)).pipe(
    Effect.map(Option.getOrUndefined),
    Effect.mapError(({ message }) => new InvalidRun({ problem: `${name}: ${message}` }))
  )
