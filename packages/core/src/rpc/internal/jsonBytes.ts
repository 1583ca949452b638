/** Reads the JSON that callers send as bytes. What would arrive changed is refused, with place and cure. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { largeNumbers, roundingIssue, type Steps, syntaxIssue } from "../pure/JsonText.ts"

// Without `fatal` bytes that are no text would arrive as other text.
const utf8 = new TextDecoder("utf-8", { fatal: true })

export const textOf = (data: Uint8Array): Effect.Effect<string, string> =>
  Effect.try({
    try: () => utf8.decode(data),
    catch: () =>
      isUtf16(data)
        ? "the data is text in UTF-16; save it as UTF-8"
        : "the data is not text in UTF-8"
  })

const isUtf16 = ([first, second]: Uint8Array) =>
  (first === 0xff && second === 0xfe) || (first === 0xfe && second === 0xff)

const finish = <A>(steps: Steps<A>): Effect.Effect<A> => {
  const step = steps.next()
  return step.done === true
    ? Effect.succeed(step.value)
    : Effect.flatMap(Effect.yieldNow, () => finish(steps))
}

const parse = (text: string): Effect.Effect<unknown, string> =>
  Effect.try(() => JSON.parse(text)).pipe(
    Effect.catch(() => Effect.flip(finish(syntaxIssue(text))))
  )

const roundingIn = (text: string, json: unknown) => finish(roundingIssue(text, largeNumbers(json)))

/** Succeeds with `json`, unless one of its numbers differs from what `text` says. */
const exact = (text: string, json: unknown): Effect.Effect<unknown, string> =>
  Effect.flatMap(roundingIn(text, json), (issue) =>
    issue === undefined ? Effect.succeed(json) : Effect.fail(issue)
  )

export const jsonOf = (text: string): Effect.Effect<unknown, string> =>
  Effect.flatMap(parse(text), (json) => exact(text, json))

/** Decodes JSON by `schema`. A number in a field that the schema drops may have any size. */
export const decoderOf = (schema: Schema.Top) => {
  const codec = Schema.toCodecJson(schema) as unknown as Schema.Codec<unknown, unknown>
  const decode = Schema.decodeEffect(codec)
  const encode = Schema.encodeEffect(codec)
  return Effect.fnUntraced(function* (data: Uint8Array) {
    const text = yield* textOf(data)
    const json = yield* parse(text)
    const rounding = yield* roundingIn(text, json)
    const payload = yield* Effect.mapError(decode(json), ({ message }) =>
      rounding === undefined ? message : `${message}\n${rounding}`
    )
    if (rounding !== undefined)
      yield* exact(text, yield* Effect.mapError(encode(payload), () => rounding))
    return payload
  })
}
