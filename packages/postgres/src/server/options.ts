/** Checks the options, and joins them with the parameters of the URL. */
import { millisOf } from "@distri/rpc/base/millisOf"
import * as Options from "@distri/rpc/base/Options"
import * as Address from "@distri/rpc/transport/Address"
import { isName } from "@distri/store/value/Text"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import * as Redacted from "effect/Redacted"
import { PostgresError, type PostgresOptions } from "./PostgresOptions.ts"
import * as Url from "./url.ts"

export type Config = Effect.Success<ReturnType<typeof resolve>>

export const refuse = (issue: string) => Effect.fail(new PostgresError({ issue }))

const reveal = <A>(secret: A | Redacted.Redacted<string>) =>
  Redacted.isRedacted(secret) ? (Redacted.value(secret) as string) : (secret as A)

const nameOf = (collection: NonNullable<PostgresOptions["resident"]>[number]) =>
  typeof collection === "string" ? collection : collection?.collection

const pem: Options.Rule = (value) =>
  String(reveal(value)).includes("-----BEGIN ") || "the text of a PEM file, not its path"

const inUrl = "write it in the url: postgres://USER:PASSWORD@HOST:PORT/DATABASE"

const findIssue = Options.issueFinder<PostgresOptions>(
  "PostgresEngine.layer",
  {
    url: true,
    schema: Options.text,
    resident: (value) =>
      (Array.isArray(value) && value.map(nameOf).every(isName)) ||
      "a list of collections, or of their names (a letter, then up to 63 letters, digits, _ or -)",
    history: (value) =>
      (Options.duration(value) === true && isWithin(millisOf(value as never), 1, Infinity)) ||
      'a finite duration above 0, such as "1 hour"',
    tls: { ca: pem, cert: pem, key: pem },
    pooled: Options.boolean,
    atomicPages: Options.boolean,
    durableStorage: Options.boolean,
    startTimeout: Options.duration
  },
  {
    synonyms: {
      connectionString: "url",
      ssl: "tls",
      pgbouncer: "pooled",
      fsync: "durableStorage",
      fullPageWrites: "atomicPages",
      ...Object.fromEntries(
        ["host", "port", "user", "username", "password", "database"].map((name) => [name, inUrl])
      )
    }
  }
)

const isWithin = (value: number, from: number, below: number) => value >= from && value < below

export const resolve = Effect.fnUntraced(function* (given: PostgresOptions) {
  const noUrl = refuse(
    'PostgresEngine.layer needs { url: "postgres://USER:PASSWORD@HOST/DATABASE" }'
  )
  if (!Predicate.isObject(given as unknown)) return yield* noUrl
  yield* check(given)
  const url = reveal(given.url)
  if (typeof url !== "string") return yield* noUrl
  const { hosts, parameters, variables } = yield* Url.parse(url, given.tls !== undefined)
  const options = yield* Effect.tap(withOptionsOf(parameters, given), check)

  const name = options.schema ?? "distri"
  if (!/^(?!pg_)[a-z][a-z0-9_]{0,40}$/.test(name))
    return yield* refuse(
      "the name of the schema must be a small letter, then up to 40 small letters, digits or _, and cannot begin with pg_"
    )
  const { connect_timeout: seconds = 5, password } = parameters
  return {
    hosts,
    /** Of the schema. */
    name,
    isNamed: options.schema !== undefined,
    /** The names of the environment variables that complete the URL. */
    variables,
    login: {
      username: parameters.user,
      password: password === undefined ? undefined : Redacted.make(password),
      database: parameters.dbname,
      applicationName: parameters.application_name ?? "distri",
      startupOptions: parameters.options,
      connectTimeout: Number(seconds) * 1000
    },
    tls: yield* tlsOf(options, parameters, hosts),
    pooled: options.pooled,
    atomicPages: options.atomicPages === true,
    durableStorage: options.durableStorage === true,
    resident: (options.resident ?? []).map(nameOf),
    historyMs: millisOf(options.history ?? "1 hour"),
    startTimeoutMs: millisOf(options.startTimeout ?? "30 seconds")
  }
})

const check = (options: PostgresOptions) => {
  const issue = findIssue(options)
  return issue === undefined ? Effect.void : refuse(issue)
}

const toBoolean = (text: string | undefined) => text && text === "true"

/** A duration in a URL needs no space: `history=2hours`. */
const toDuration = (text: string | undefined) => text?.replace(/^([\d.]+)\+?(?=[a-z])/, "$1 ")

const withOptionsOf = (parameters: Url.Parameters, options: PostgresOptions) => {
  const ofUrl = Object.entries({
    schema: parameters.schema,
    pooled: toBoolean(parameters.pooled ?? parameters.pgbouncer),
    atomicPages: toBoolean(parameters.atomicPages),
    durableStorage: toBoolean(parameters.durableStorage),
    resident: parameters.resident?.split(","),
    history: toDuration(parameters.history),
    startTimeout: toDuration(parameters.startTimeout)
  }).filter(([, value]) => value !== undefined)
  const [contradicted] =
    ofUrl.find(([name, value]) => (options[name as keyof PostgresOptions] ?? value) !== value) ?? []
  return contradicted === undefined
    ? Effect.succeed<PostgresOptions>({ ...options, ...Object.fromEntries(ofUrl) })
    : refuse(`the option ${contradicted} contradicts the url; remove one of the two`)
}

const isLocal = (host: Url.Host) =>
  Url.isUnixSocket(host) || Address.isLoopback(Url.addressOf(host) as Address.Address)

/**
 * As in libpq, an authority makes every mode verify the certificate, and only `verify-full` compares the name. But
 * libpq's default, `prefer`, lets the network read and change documents, so it applies only on this machine (PG10).
 */
const tlsOf = Effect.fnUntraced(function* (
  { tls }: PostgresOptions,
  { ssl, sslcert, sslkey, sslmode, sslrootcert }: Url.Parameters,
  hosts: ReadonlyArray<Url.Host>
) {
  const isSystem = sslrootcert === "system"
  const files = { ca: isSystem ? undefined : sslrootcert, cert: sslcert, key: sslkey }
  const isVerified = tls || isSystem || !hosts.every(isLocal)
  const mode = sslmode ?? (isVerified ? "verify-full" : ssl ? "require" : "prefer")
  const has = (part: keyof typeof files) => Boolean(tls?.[part] ?? files[part])
  if (tls && (mode === "disable" || hosts.every(Url.isUnixSocket)))
    return yield* refuse(
      "the option tls has no effect with sslmode=disable or a Unix socket; remove it"
    )
  if ((tls?.ca && sslrootcert) || (tls?.cert && sslcert) || (tls?.key && sslkey))
    return yield* refuse(
      "the option tls and the url both give a certificate; remove one of the two"
    )
  if (has("cert") !== has("key"))
    return yield* refuse(
      "a client certificate needs both sslcert and sslkey, or tls: { cert, key }"
    )
  if (mode !== "verify-full" && (isSystem || (mode === "verify-ca" && !has("ca"))))
    return yield* refuse(
      `sslmode=${mode} would accept any certificate of a public authority; use verify-full, or name the server's authority with sslrootcert=FILE`
    )
  if (mode === "disable") return undefined
  return {
    isOptional: mode === "prefer" || mode === "allow",
    verifies: mode === "verify-full" || has("ca"),
    comparesName: mode === "verify-full",
    files,
    texts: Redacted.make({ ca: tls?.ca, cert: tls?.cert, key: reveal(tls?.key) })
  }
})
