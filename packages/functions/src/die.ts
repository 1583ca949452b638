import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { InvalidQuery, Refusal, SortTooLarge } from "@distri/store/command/Refusal"

const Mistake = Schema.Union([Refusal, InvalidQuery, SortTooLarge])
export type Mistake = typeof Mistake.Encoded
const toError = Schema.decodeSync(Mistake)

/** Raises a refusal that only a mistake in the handler can cause, such as a bad filter, as a defect. */
export const die = (refused: Mistake): Effect.Effect<never> => Effect.die(toError(refused))
