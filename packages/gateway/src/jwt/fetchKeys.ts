/** Fetches the key set of a provider, and skips the keys that cannot verify a signature (RFC 7517, 5; GW53). */
import * as Effect from "effect/Effect"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as HttpClient from "effect/http/HttpClient"
import * as Jwk from "effect/jose/Jwk"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"

export interface KeySet {
  /** A key without `alg` is here once for each algorithm that it fits. */
  readonly keys: ReadonlyArray<Jwk.PublicKey>
  /** The `kid` of each key, also of the skipped ones. */
  readonly ids: ReadonlyArray<string>
}

const textMaxLength = 256 * 1024
const decode = Schema.decodeEffect(
  Schema.fromJsonString(Schema.Struct({ keys: Schema.Array(Schema.Unknown) }))
)

/** Fails with the reason, for the log. */
export const fetchKeys = Effect.fnUntraced(function* (url: URL): Effect.fn.Return<KeySet, string> {
  const document = yield* Effect.mapError(
    decode(yield* download(url)),
    () => `the answer is not JSON with a list "keys"`
  )
  const published = document.keys.filter(Predicate.isObject)
  const keys: Array<Jwk.PublicKey> = []
  for (const jwk of published.filter(Schema.is(Jwk.PublicJwk)))
    for (const algorithm of Jwk.AsymmetricAlgorithm.literals)
      yield* Effect.ignore(Effect.map(Jwk.importPublic(jwk, algorithm), (key) => keys.push(key)))
  return { keys, ids: published.map(({ kid }) => kid).filter(Predicate.isString) }
})

const download = Effect.fnUntraced(
  function* (url: URL) {
    const client = HttpClient.withScope(yield* HttpClient.HttpClient)
    const response = yield* client.get(url, { acceptJson: true })
    if (response.status !== 200) return yield* Effect.fail(`the status is ${response.status}`)
    // A redirect could lead over plain HTTP.
    if (response.url !== url.href) return yield* Effect.fail(`it redirects to ${response.url}`)
    return yield* Stream.runFoldEffect(
      Stream.decodeText(response.stream),
      () => "",
      (text, part) =>
        text.length + part.length > textMaxLength
          ? Effect.fail("the answer is too long")
          : Effect.succeed(text + part)
    )
  },
  Effect.scoped,
  Effect.provide(FetchHttpClient.layer, { local: true }),
  Effect.mapError((error) => (typeof error === "string" ? error : innermostMessage(error))),
  Effect.timeoutOrElse({ duration: "5 seconds", orElse: () => Effect.fail("no answer in 5 s") })
)

/** `fetch` hides an unknown host or a bad certificate behind "fetch failed". */
const innermostMessage = ({ cause, message }: Error): string =>
  (cause instanceof Error && innermostMessage(cause)) || message
