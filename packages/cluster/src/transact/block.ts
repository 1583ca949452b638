/**
 * A block of `transact`, and the text of its result. That text is stored. It is the JSON of an `Exit`, as in the
 * journal of a run.
 */
import { toHandler } from "@distri/functions/node/LocalMutations"
import { exactJson } from "@distri/rpc/codec/json/exactJson"
import * as JsonMarks from "@distri/rpc/codec/json/jsonMarks"
import { strictJson } from "@distri/rpc/service/strictJson"
import * as Verdict from "@distri/rpc/base/Verdict"
import { documentMaxBytes } from "@distri/store/command/Limits"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import { ResultUnreadable } from "../errors/ClusterError.ts"
import { toJson } from "../storage/collections.ts"
import { withSecrets } from "../storage/values.ts"

type Codec = Schema.Codec<unknown, unknown>

export interface Block {
  readonly name: string
  readonly body: () => unknown
  readonly success: Codec
  readonly error: Codec
}

type Stored =
  | { readonly _tag: "Success"; readonly value: unknown }
  | { readonly _tag: "Failure"; readonly cause: readonly [{ _tag: "Fail"; error: unknown }] }

const textOf = (block: Block, stored: Stored, exit: Exit.Exit<unknown, unknown>) =>
  Effect.orDie(toJson(`a result of ${whoOf(block)}`, withSecrets(stored, exit), documentMaxBytes))
const whoOf = ({ name }: Block) => `the block "${name}"`

/** Runs the body, and gives the text of its result or error. What its schemas do not allow is a defect. */
export const run = (block: Block): Effect.Effect<string, string> =>
  Effect.matchCauseEffect(toHandler(() => block.body(), whoOf(block))(undefined), {
    onSuccess: (value) => encodeSuccess(block, value),
    onFailure: (cause) => {
      const failure = cause.reasons.find(Cause.isFailReason)
      if (failure !== undefined && !Cause.hasDies(cause)) return encodeError(block, failure.error)
      const others = cause.reasons.filter((reason) => !Cause.isFailReason(reason))
      return Effect.failCause(Cause.fromReasons(others) as Cause.Cause<never>)
    }
  })

const undeclared: Verdict.No = {
  what: "a value, and has no schema for it",
  cure: `return nothing, or write transact("name", function* () { ... }, { success: Schema.String })`
}

const encodeSuccess = (block: Block, value: unknown) => {
  const isUndeclared = block.success === Schema.Void && value !== undefined && value !== Effect.void
  const slip = Verdict.slipOf(value) ?? (isUndeclared ? undeclared : undefined)
  if (slip !== undefined) return Effect.die(Verdict.errorOf(whoOf(block), slip))
  return Effect.matchEffect(Schema.encodeEffect(exactJson(block.success))(value), {
    onSuccess: (json) =>
      textOf(block, { _tag: "Success", value: json ?? null }, Exit.succeed(value)),
    onFailure: ({ message }) =>
      Effect.die(
        new Error(`${whoOf(block)} returned a value that its schema does not allow: ${message}`)
      )
  })
}

const encodeError = (block: Block, error: unknown) =>
  Effect.matchEffect(Schema.encodeEffect(exactJson(block.error))(error), {
    onSuccess: (json) =>
      Effect.flip(
        textOf(
          block,
          { _tag: "Failure", cause: [{ _tag: "Fail", error: json ?? null }] },
          Exit.fail(error)
        )
      ),
    onFailure: () =>
      Effect.die(
        new Error(
          `${whoOf(block)} has failed with "${String(error)}"; catch that in the block, or declare it: transact("name", function* () { ... }, { error })`,
          { cause: error }
        )
      )
  })

export const isError = (text: string): boolean => text.startsWith('{"_tag":"Failure"')

/** Ends as the stored text says. */
export const resultOf = (block: Block, text: string): Effect.Effect<unknown, unknown> => {
  const decode = (schema: Codec, json: unknown) =>
    Schema.decodeUnknownEffect(strictJson(schema))(json).pipe(
      Effect.mapError(({ message: issue }) => new ResultUnreadable({ what: whoOf(block), issue })),
      Effect.orDie
    )
  const stored = JsonMarks.parse(text) as Stored
  return stored._tag === "Success"
    ? decode(block.success, stored.value)
    : Effect.flatMap(decode(block.error, stored.cause[0].error), Effect.fail)
}
