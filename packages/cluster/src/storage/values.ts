/** The JSON of payloads, results and signals. It carries a value as a call does (FN30), and is a stored format. */
import { exactJson } from "@distri/rpc/codec/json/exactJson"
import * as JsonMarks from "@distri/rpc/codec/json/jsonMarks"
import { strictJson, strictPayload } from "@distri/rpc/service/strictJson"
import { secretsIn } from "@distri/features/monitoring/failures/Masker"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import * as Workflow from "effect/workflow/Workflow"

type AnyExit = Exit.Exit<unknown, unknown>

/** Of an activity or a deferred. */
export interface ExitSchemas {
  readonly successSchema: Schema.Top
  readonly errorSchema: Schema.Top
}

interface Codec<A> {
  /** Returns JSON with marks. */
  readonly encode: (value: A) => Effect.Effect<unknown, Schema.SchemaError>
  readonly parse: (text: string) => Effect.Effect<A, Schema.SchemaError>
}

const codecOf = <A>(schema: Schema.Top): Codec<A> => {
  const decode = Schema.decodeUnknownEffect(schema as Schema.Codec<A, unknown>)
  return {
    encode: Schema.encodeEffect(schema as Schema.Codec<A, unknown>),
    parse: (text) => decode(JsonMarks.parse(text))
  }
}

export const codecsOf = memoize((workflow: Workflow.Any) => {
  const { errorSchema: error, payloadSchema, successSchema: success } = workflow
  const payload = Schema.Struct(payloadSchema.fields)
  return {
    payload: codecOf<object>(exactJson(payload)),
    /** For the run itself, which must not lose a field. */
    strictPayload: codecOf<object>(strictPayload(payload)),
    result: codecOf<Workflow.Result<unknown, unknown>>(
      exactJson(Workflow.Result({ success, error }))
    )
  }
})

const failureCodecOf = memoize((error: Schema.Top) =>
  codecOf<AnyExit>(
    Schema.toCodecJson(Schema.Exit(Schema.Never, strictJson(error), Schema.Defect()))
  )
)

// A body makes its activities anew for each run. The parsers of their parts are shared, unlike that of their exit.
export const encodeExit = ({ errorSchema, successSchema }: ExitSchemas, exit: AnyExit) =>
  Exit.isSuccess(exit)
    ? Effect.map(Schema.encodeEffect(exactJson(successSchema))(exit.value), (value) => ({
        _tag: exit._tag,
        value: value ?? null
      }))
    : failureCodecOf(errorSchema).encode(exit)

/** Only the workflow's body has the schemas of a step, so its JSON lists the `Redacted` values to mask (WF93). */
export const withSecrets = (json: unknown, exit: AnyExit): unknown => {
  const secrets = secretsOfExit(exit)
  return secrets.length === 0 ? json : { ...(json as object), secrets }
}

export const secretsOfExit = (exit: AnyExit): ReadonlyArray<string> =>
  secretsIn(
    Exit.isSuccess(exit)
      ? exit.value
      : exit.cause.reasons.map((each) => each._tag === "Fail" && each.error)
  )

export const secretsOfStep = ({
  exit
}: {
  readonly exit?: string | undefined
}): ReadonlyArray<string> => (exit?.includes('"secrets":') && JSON.parse(exit).secrets) || []

export const parseExit = (
  { errorSchema, successSchema }: ExitSchemas,
  text: string
): Effect.Effect<AnyExit, Schema.SchemaError> => {
  const { _tag, value = null } = JsonMarks.parse(text) as { _tag: string; value?: unknown }
  return _tag === "Success"
    ? Effect.map(Schema.decodeEffect(strictJson(successSchema))(value), Exit.succeed)
    : failureCodecOf(errorSchema).parse(text)
}
