/**
 * Reads a URL and the environment as libpq does (PG111). The driver would ignore most parameters, and put a
 * malformed URL into its error.
 *
 * No issue quotes a part of the URL that could belong to a password.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { PostgresError } from "./PostgresOptions.ts"

/** `name` is a folder if the server listens on a Unix socket. */
export interface Host {
  readonly name: string
  readonly port: number
}

export const isUnixSocket = ({ name }: Host) => name.startsWith("/")

export const addressOf = ({ name, port }: Host) =>
  name.includes(":") ? `[${name}]:${port}` : `${name}:${port}`

const anyText = /(?:)/
const boolean = [/^(true|false)$/, "use true or false"] as const

/** The valid values of each parameter, and the cure for another one. */
const known = {
  host: [anyText],
  port: [anyText],
  user: [anyText],
  password: [anyText],
  dbname: [anyText],
  schema: [anyText],
  options: [anyText],
  application_name: [anyText],
  sslrootcert: [anyText],
  sslcert: [anyText],
  sslkey: [anyText],
  sslmode: [
    /^(disable|allow|prefer|require|verify-ca|verify-full)$/,
    "use verify-full, verify-ca, require, prefer or disable"
  ],
  ssl: [/^true$/, "use sslmode"],
  channel_binding: [
    /^(prefer|disable)$/,
    "the driver cannot bind channels. Remove it, and set sslmode=verify-full, which also keeps out a false server"
  ],
  gssencmode: [/^(prefer|disable)$/, "the driver has no GSSAPI. Remove it, and set sslmode"],
  target_session_attrs: [/^(any|read-write|primary)$/, "a node needs the primary, so remove it"],
  client_encoding: [/^utf-?8$/i, "a node uses UTF8, so remove it"],
  connect_timeout: [/^[1-9]\d{0,3}$/, "give whole seconds, from 1"],
  pgbouncer: boolean,
  // The options of the engine, for `DISTRI_ENGINE` and the commands, which take only a URL.
  pooled: boolean,
  atomicPages: boolean,
  durableStorage: boolean,
  resident: [anyText],
  history: [anyText],
  startTimeout: [anyText]
} satisfies Record<string, readonly [RegExp, string?]>

export type Parameters = { [Name in keyof typeof known]?: string }

export const Environment = Context.Reference<Readonly<Record<string, string | undefined>>>(
  "@distri/postgres/server/Environment",
  { defaultValue: () => process.env }
)

const parameterByVariable = {
  PGHOST: "host",
  PGPORT: "port",
  PGUSER: "user",
  PGPASSWORD: "password",
  PGDATABASE: "dbname",
  PGOPTIONS: "options",
  PGAPPNAME: "application_name",
  PGSSLMODE: "sslmode",
  PGSSLROOTCERT: "sslrootcert",
  PGSSLCERT: "sslcert",
  PGSSLKEY: "sslkey",
  PGCHANNELBINDING: "channel_binding",
  PGGSSENCMODE: "gssencmode",
  PGTARGETSESSIONATTRS: "target_session_attrs",
  PGCONNECT_TIMEOUT: "connect_timeout"
} as const

/** With any of these, libpq would connect to another server, or refuse one that the driver accepts. */
const unsupportedVariables = [
  "PGHOSTADDR",
  "PGSERVICE",
  "PGREQUIREAUTH",
  "PGREQUIREPEER",
  "PGREQUIRESSL",
  "PGSSLCERTMODE",
  "PGSSLCRL",
  "PGSSLCRLDIR",
  "PGSSLMINPROTOCOLVERSION"
]

const form = "postgres://USER:PASSWORD@HOST:PORT/DATABASE"
const toEncode = "In a password, write @ as %40, / as %2F, & as %26 and % as %25"

const refuse = (issue: string, subject = "the url") =>
  Effect.fail(new PostgresError({ issue: `${subject} ${issue}` }))
const malformed = refuse(`is not of the form ${form}. ${toEncode}`)

const decode = (text: string) =>
  Effect.try(() => decodeURIComponent(text)).pipe(
    Effect.filterOrFail((decoded) => !decoded.includes("\0")),
    Effect.catch(() => malformed)
  )

/** After an `@` too many, the rest of a password would pass for the host. */
const urlPattern =
  /^postgres(?:ql)?:\/\/(?:([^:@/]*)(?::([^@/]*))?@)?([^@/?]*)(?:\/([^@?]*))?(?:\?([^@]*))?$/
const hostPattern = /^(?:\[([^\]]+)\]|([^:[\]]*))(?::(\d*))?$/

/** `hasTls`: the option `tls` is set, and takes precedence over the variables for TLS. */
export const parse = Effect.fnUntraced(function* (url: string, hasTls: boolean) {
  const [isUrl, user, password, authority = "", dbname, query = ""] =
    urlPattern.exec(url.trim()) ?? []
  const listed = authority.split(",").map((each) => hostPattern.exec(each))
  if (isUrl === undefined || listed.includes(null)) return yield* malformed
  const host = listed.map((each) => each![1] ?? each![2]).join()
  const port = listed.some((each) => each![3]) ? listed.map((each) => each![3]).join() : ""

  const parameters: Parameters = {}
  for (const [name, text] of Object.entries({ user, password, host, port, dbname }))
    if (text) parameters[name as keyof Parameters] = yield* decode(text)
  let followsPassword = false
  for (const pair of query.split("&").filter(Boolean)) {
    const [, name, text] = /^(\w+)=(.*)$/s.exec(pair) ?? []
    if (name === undefined) return yield* malformed
    if (!Object.hasOwn(known, name))
      return yield* refuse(
        `has ${followsPassword ? "a parameter after password" : `the parameter ${name}`}, which Distri does not support; remove it. It supports ${Object.keys(known).join(", ")}`
      )
    const [valid, cure] = known[name as keyof Parameters] as readonly [RegExp, string?]
    const value = yield* decode(text!)
    if (!valid.test(value)) return yield* refuse(`has an unsupported value for ${name}; ${cure}`)
    parameters[name as keyof Parameters] = value
    followsPassword ||= name === "password"
  }
  const variables = yield* complete(parameters, hasTls)
  return { hosts: yield* hostsOf(parameters), parameters, variables }
})

/** Adds the parameters that only the environment has. Returns the names of the variables that it has used. */
const complete = Effect.fnUntraced(function* (parameters: Parameters, hasTls: boolean) {
  const environment = yield* Environment
  const unsupported = unsupportedVariables.find((variable) => environment[variable])
  if (unsupported !== undefined)
    return yield* refuse("is set, which Distri does not support; unset it", unsupported)
  const used: Array<string> = []
  for (const [variable, name] of Object.entries(parameterByVariable)) {
    const value = environment[variable]
    const isSet = name in parameters || (name === "sslmode" && "ssl" in parameters)
    if (!value || isSet || (hasTls && name.startsWith("ssl"))) continue
    const [valid, cure] = known[name] as readonly [RegExp, string?]
    if (!valid.test(value)) return yield* refuse(`has an unsupported value; ${cure}`, variable)
    parameters[name] = value
    used.push(variable)
  }
  return used
})

const hostsOf = ({ host = "", port = "" }: Parameters) => {
  const names = host.split(",")
  const ports = port.split(",").map((each) => Number(each || 5432))
  if (names.includes(""))
    return refuse(
      `names no host; write ${form}, or for a Unix socket postgres:///DATABASE?host=/var/run/postgresql`
    )
  if (!ports.every((each) => Number.isInteger(each) && each > 0 && each < 65_536))
    return refuse("has a port that is no number from 1 to 65535")
  if (ports.length > 1 && ports.length !== names.length)
    return refuse("needs one port, or one for each host")
  return Effect.succeed(names.map((name, at): Host => ({ name, port: ports[at] ?? ports[0]! })))
}
