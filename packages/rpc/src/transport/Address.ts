/**
 * Parses and normalizes the address on which a node listens: `host:port`.
 *
 * The host is a name, an IPv4 address, or an IPv6 address in brackets. An `Address` is always normalized
 * (`LOCALHOST:7400` becomes `localhost:7400`), so addresses are compared as strings.
 *
 * **Gotchas**: host names are not resolved, so two names of one machine are different addresses. Port 0
 * means any free port, and only makes sense for listening.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Host from "effect/net/Host"
import * as NetAddress from "effect/net/NetAddress"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"

/**
 * `text` is not a valid address. `issue` describes the problem.
 *
 * @category errors
 */
export class InvalidAddress extends Schema.TaggedError<InvalidAddress>()("InvalidAddress", {
  text: Schema.String,
  issue: Schema.String
}) {
  override get message() {
    return `"${this.text}" is not an address (${this.issue}); write it like 127.0.0.1:7400, [::1]:7400 or localhost:7400`
  }
}

const normalFormIssue = (text: string): string | undefined => {
  const endpoint = Host.hostPortFromString(text)
  if (Result.isFailure(endpoint))
    return new InvalidAddress({ text, issue: endpoint.failure.message }).message
  const normal = Host.formatHostPort(endpoint.success)
  return normal === text ? undefined : `write it as ${normal}`
}

/** @category schemas */
export const Address = Schema.String.check(Schema.makeFilter(normalFormIssue)).pipe(
  Schema.brand("@distri/core/transport/Address")
)

/** @category models */
export type Address = typeof Address.Type

/**
 * Whether the string is a normalized address. Use it for addresses that other nodes report, which arrive
 * as unchecked strings.
 *
 * @category guards
 */
export const is: (text: string) => text is Address = Schema.is(Address)

/**
 * Parses and normalizes one address.
 *
 * @category constructors
 */
export const parse = (text: string): Result.Result<Address, InvalidAddress> => {
  const issue = describeCommonMistake(text)
  return issue === undefined
    ? Result.mapBoth(Host.hostPortFromString(text.trim()), {
        onSuccess: (endpoint) => Host.formatHostPort(endpoint) as Address,
        onFailure: ({ message }) => new InvalidAddress({ text, issue: message })
      })
    : Result.fail(new InvalidAddress({ text: String(text), issue }))
}

/** `text` is `unknown` because JavaScript callers may pass a value that is not a string. */
const describeCommonMistake = (text: unknown): string | undefined => {
  if (text === undefined) return "it is missing"
  if (/^\s*:?\d+\s*$/.test(String(text))) return "the port alone is not enough"
  if (typeof text !== "string") return "it must be a string"
  if (text.trim() === "") return "it is empty"
  const [scheme] = /^\s*[a-z][a-z\d+.-]*:\/\//i.exec(text) ?? []
  if (scheme !== undefined) return `leave out ${scheme.trim()}`
  if (/[,;]|\S\s+\S/.test(text)) return "there are several addresses, but only one is allowed here"
  if (/["'`]/.test(text)) return "leave out the quotes"
  if (text.includes("/")) return "leave out what follows the port"
  return /[:\]]/.test(text) ? undefined : "the port is missing"
}

/** Parses `address` despite its type: a JavaScript caller may pass any string. An invalid one is a defect. */
export const checked = (address: Address): Effect.Effect<Address> =>
  Effect.orDie(Effect.fromResult(parse(address)))

/** Splits `texts` at commas, semicolons and white space, and parses each part. Fails if there is none. */
const parseAll = (
  texts: ReadonlyArray<string>
): Result.Result<ReadonlyArray<Address>, InvalidAddress> => {
  // A JavaScript caller may pass values other than strings, which `parse` then rejects.
  const tokens = texts.flatMap((text) =>
    typeof text === "string" ? text.split(/[\s,;]+/).filter((part) => part !== "") : [text]
  )
  return tokens.length === 0
    ? Result.fail(new InvalidAddress({ text: texts.join(), issue: "there is none" }))
    : Result.all(tokens.map(parse))
}

/**
 * Parses addresses separated by commas, semicolons or white space. Rejects duplicates.
 *
 * @category constructors
 */
export const list = (text: string): Result.Result<ReadonlyArray<Address>, InvalidAddress> =>
  Result.flatMap(parseAll([text]), (addresses) => {
    const duplicate = addresses.find((address, i) => addresses.indexOf(address) < i)
    return duplicate === undefined
      ? Result.succeed(addresses)
      : Result.fail(new InvalidAddress({ text, issue: `${duplicate} comes twice` }))
  })

/**
 * Parses a `seeds` option (the addresses through which a process first contacts the cloud), and removes
 * duplicates. Each string may hold several addresses, as an environment variable does.
 *
 * An empty list is valid. Input with only blank strings is rejected as a likely mistake, because a node
 * without seeds would start a new cloud.
 *
 * @category constructors
 */
export const seeds = (
  input: string | Iterable<string>
): Result.Result<ReadonlyArray<Address>, InvalidAddress> => {
  const texts =
    typeof input !== "string" && Predicate.isIterable(input) ? Array.from(input) : [input as string]
  return texts.length === 0
    ? Result.succeed([])
    : Result.map(parseAll(texts), (addresses) => Array.from(new Set(addresses)))
}

/**
 * Splits an address into host (without brackets) and port, as socket APIs expect them.
 *
 * @category getters
 */
export const parts = (address: Address): { readonly host: string; readonly port: number } => {
  const { host, port } = Host.hostPortFromStringUnsafe(address)
  return { host: Host.formatHost(host), port }
}

/**
 * The same host with another port.
 *
 * @category combinators
 */
export const withPort = (address: Address, port: number): Address =>
  Host.formatHostPort(
    Host.hostPortUnsafe(Host.hostPortFromStringUnsafe(address).host, port)
  ) as Address

/**
 * True when only this machine can reach the address: 127.0.0.0/8, ::1, `localhost`.
 *
 * @category predicates
 */
export const isLoopback = (address: Address): boolean => {
  const { host } = Host.hostPortFromStringUnsafe(address)
  return typeof host === "string" ? host === "localhost" : NetAddress.isLoopback(host)
}
