/**
 * Reads a URL as libpq does. The driver would ignore most parameters, and put a malformed URL into its error.
 *
 * No issue quotes a part of the URL that could belong to a password.
 */
import * as Effect from "effect/Effect"
import { PostgresError } from "../../PostgresOptions.ts"

/** `name` is a folder if the server listens on a Unix socket. */
export interface Host {
  readonly name: string
  readonly port: number
}

export const isUnixSocket = ({ name }: Host) => name.startsWith("/")

export const addressOf = ({ name, port }: Host) =>
  name.includes(":") ? `[${name}]:${port}` : `${name}:${port}`

const anyText = /(?:)/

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
  pgbouncer: [/^(true|false)$/, "use true or false"]
} satisfies Record<string, readonly [RegExp, string?]>

export type Parameters = { [Name in keyof typeof known]?: string }

const form = "postgres://USER:PASSWORD@HOST:PORT/DATABASE"
const toEncode = "In a password, write @ as %40, / as %2F, & as %26 and % as %25"

const refuse = (issue: string) => Effect.fail(new PostgresError({ issue: `the url ${issue}` }))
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

export const parse = Effect.fnUntraced(function* (url: string) {
  const [isUrl, user, password, authority = "", dbname, query = ""] =
    urlPattern.exec(url.trim()) ?? []
  const listed = authority.split(",").map((each) => hostPattern.exec(each))
  if (isUrl === undefined || listed.includes(null)) return yield* malformed
  const host = listed.map((each) => each![1] ?? each![2]).join()
  const port = listed.map((each) => each![3]).join()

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
  return { hosts: yield* hostsOf(parameters), parameters }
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
