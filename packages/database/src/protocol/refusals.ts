/** Turns the store's plain refusals into error classes. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { ReadRefusal, type ReadRefused, Refusal, type Refused } from "@distri/store/command/Refusal"

const toRefusal = Schema.decodeSync(Refusal)

export const reject = (refused: Refused) => Result.fail(toRefusal(refused))

export const refuse = (refused: Refused) => Effect.fromResult(reject(refused))

const toReadRefusal = Schema.decodeSync(ReadRefusal)

export const refuseRead = (refused: ReadRefused) => Effect.fail(toReadRefusal(refused))
