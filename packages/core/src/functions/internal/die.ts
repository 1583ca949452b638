import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { InvalidQuery, Refusal, type Refused } from "@distri/store/command/Refusal"
import type { QueryRefused } from "@distri/store/query/invalidQuery"

const toError = Schema.decodeSync(Schema.Union([Refusal, InvalidQuery]))

/** Raises a refusal that only a mistake in the handler can cause, such as a bad filter, as a defect. */
export const die = (refused: Refused | QueryRefused): Effect.Effect<never> =>
  Effect.die(toError(refused))
