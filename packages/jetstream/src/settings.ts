/** Checks the options, and the settings of servers and streams (JS1). */
import { entryMaxBytes } from "@distri/log/protocol/ReplicatedLog"
import * as Options from "@distri/rpc/base/Options"
import type { StreamConfig } from "@nats-io/jetstream"
import {
  credsAuthenticator,
  type NodeConnectionOptions,
  type ServerInfo
} from "@nats-io/transport-node"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { isIP } from "node:net"
import { unescape } from "node:querystring"
import { checkServerIdentity, type PeerCertificate } from "node:tls"
import { isDeepStrictEqual } from "node:util"
import { JetStreamError, type JetStreamOptions } from "./JetStreamOptions.ts"

export const failWithIssue = (issue: string) => Effect.fail(new JetStreamError({ issue }))

export type Settings = Effect.Success<ReturnType<typeof resolve>>

const defaultPort = 4222

const checkNames = Options.checker<JetStreamOptions>(
  "JetStreamLog.layer",
  {
    servers: true,
    stream: Options.text,
    replicas: true,
    maxBytes: true,
    syncAlways: true,
    startTimeout: Options.duration,
    credentials: Options.text,
    connection: true
  },
  {
    synonyms: {
      url: "servers",
      creds: "credentials",
      sync: "syncAlways",
      numReplicas: "replicas",
      tls: 'did you mean "connection: { tls }"?',
      user: "write USER:PASSWORD@ before a server",
      password: "write USER:PASSWORD@ before a server",
      token: "write TOKEN@ before a server"
    }
  }
)

const checkValues = Schema.decodeUnknownEffect(
  Schema.Struct({
    servers: Schema.Union([Schema.String, Schema.Array(Schema.String)]),
    replicas: Schema.optional(Schema.Literals([1, 3, 5])),
    maxBytes: Schema.optional(Schema.Int.check(Schema.isGreaterThanOrEqualTo(8192))),
    syncAlways: Schema.optional(Schema.Boolean)
  })
)

/** Validates the options, and fills in the defaults. No error quotes a URL, which may hold a password. */
export const resolve = Effect.fnUntraced(function* (options: JetStreamOptions) {
  checkNames(options)
  yield* Effect.catchTag(checkValues(options), "SchemaError", ({ message }) =>
    failWithIssue(`invalid options for JetStream: ${message}`)
  )
  const addresses = [options.servers]
    .flat()
    .flatMap((list) => list.split(/,|\s(?=(?:nats|tls):\/\/)/))
    .map((address) => address.trim())
    .filter((address) => address !== "")
  // The part after a space in a password would be dialled as a host, or the part before it.
  if (addresses.some((address) => /\s/.test(address)))
    return yield* failWithIssue(
      "a NATS server's URL has a space in it; separate servers by commas, and write a space in a password as %20"
    )
  const urls = addresses.map((address) =>
    URL.parse(address.includes("://") ? address : `nats://${address}`)
  )
  if (urls.length === 0 || !urls.every(isServerUrl))
    return yield* failWithIssue(
      "write the NATS servers as nats://[USER:PASSWORD@]HOST[:PORT][/STREAM], separated by commas, and percent-encode the password"
    )
  const streamNames = [
    options.stream,
    ...urls.map(({ pathname }) => pathname.replace(/\/$/, "").slice(1) || undefined)
  ]
  const [stream = "distri", secondStream] = new Set(
    streamNames.filter((name) => name !== undefined)
  )
  if (secondStream !== undefined)
    return yield* failWithIssue(`two streams are named, ${stream} and ${secondStream}; name one`)
  if (!/^[\w-]{1,64}$/.test(stream))
    return yield* failWithIssue("a stream name has 1 to 64 letters, digits, _ and -")
  const { credentials, maxBytes = 1024 ** 3, replicas = 3, syncAlways = false } = options
  const servers = urls.map(({ hostname, port }) => `${hostname}:${port || defaultPort}`)
  const connection: NodeConnectionOptions = {
    ...authOptionsOf(urls.find(({ username }) => username !== "")),
    ...(credentials && { authenticator: credsAuthenticator(Buffer.from(credentials)) }),
    ...Object.fromEntries(
      Object.entries(options.connection ?? {}).filter(([, value]) => value !== undefined)
    ),
    ...tlsOptionsOf(urls, options.connection?.tls)
  }
  const startTimeoutMs = Duration.toMillis(options.startTimeout ?? "30 seconds")
  return { servers, stream, replicas, maxBytes, syncAlways, startTimeoutMs, connection }
})

const isServerUrl = (url: URL | null): url is URL =>
  url !== null &&
  /^(nats|tls):$/.test(url.protocol) &&
  url.hostname !== "" &&
  // An unescaped slash in a password moves the rest of it into the path.
  !url.pathname.includes("@") &&
  url.search + url.hash === ""

/** A `tls://` URL requires TLS, whatever else is set. */
const tlsOptionsOf = (urls: ReadonlyArray<URL>, given: NodeConnectionOptions["tls"]) => {
  if (!given && !urls.some(({ protocol }) => protocol === "tls:")) return {}
  const ips = urls.map(({ hostname }) => hostname.replaceAll(/[[\]]/g, "")).filter(isIP)
  // NATS client 3.4 gives TLS no name for an IP address, and Node.js then expects "localhost". Which address
  // was dialled is not known here, so any of those that the user has named will do.
  const checkIdentity = (host: string, certificate: PeerCertificate) => {
    const names = host === "localhost" ? [...ips, host] : [host]
    const errors = names.map((name) => checkServerIdentity(name, certificate))
    return errors.includes(undefined) ? undefined : errors[0]
  }
  return { tls: { ...(ips.length > 0 && { checkServerIdentity: checkIdentity }), ...given } }
}

/** A user name without a password is a NATS token. */
const authOptionsOf = (url: URL | undefined) => {
  if (url === undefined) return {}
  const [user, pass] = [unescape(url.username), unescape(url.password)]
  return pass === "" ? { token: user } : { user, pass }
}

export const isSupportedVersion = (version: string): boolean =>
  version.localeCompare("2.14", "en", { numeric: true }) >= 0

/** Returns one message for each reason why the server cannot keep the log. */
export const serverIssues = ({
  max_payload,
  version
}: Pick<ServerInfo, "max_payload" | "version">) =>
  [
    !isSupportedVersion(version) && `its version is ${version}, and must be 2.14 or later`,
    // The largest entry alone fills the default limit of 1 MB.
    max_payload < 2 * entryMaxBytes &&
      `max_payload is ${max_payload}, too small for the largest write; set "max_payload: 2MB" on every server`
  ].filter((issue) => issue !== false)

/** The stream settings that must have the wanted value, each with the consequence of another value. */
const requiredSettings = {
  storage: "a restart would lose messages",
  persist_mode: "messages would be acknowledged before they are written",
  retention: "consumers would remove messages",
  discard: "a full stream would drop messages",
  max_age: "messages would expire",
  max_msgs: "a full stream would not be compacted",
  max_msgs_per_subject: "the wrong messages would be kept",
  max_msg_size: "large writes would fail",
  deny_delete: "single messages could be deleted",
  deny_purge: "the stream could not be compacted",
  allow_rollup_hdrs: "one message could erase the others",
  allow_msg_ttl: "messages could expire",
  no_ack: "writes would not be acknowledged",
  sealed: "writes would fail",
  subjects: "nodes would miss messages",
  subject_transform: "nodes would miss messages",
  sources: "messages of other streams would be mixed in",
  allow_direct: "nodes could not catch up",
  republish: "nodes would not receive new entries"
} satisfies { [Setting in keyof StreamConfig]?: string }

/** The server reports a disabled setting as absent, false, 0, -1 or "default". */
const normalize = (value: unknown) =>
  !value || value === -1 || value === "default" ? "off" : value

/** Returns one message for each setting of an existing stream that differs unsafely from `wanted`. */
export const streamIssues = (found: Partial<StreamConfig>, wanted: Partial<StreamConfig>) => {
  const issues = Object.entries(requiredSettings).flatMap(([setting, consequence]) => {
    const [foundValue, wantedValue] = [found, wanted].map((config) =>
      normalize(config[setting as keyof StreamConfig])
    )
    return isDeepStrictEqual(foundValue, wantedValue)
      ? []
      : [`${setting} is ${show(foundValue)}, and must be ${show(wantedValue)} (${consequence})`]
  })
  if (found.num_replicas! < wanted.num_replicas!)
    issues.push(
      `num_replicas is ${found.num_replicas}, and must be ${wanted.num_replicas} (too few servers would have each write)`
    )
  return issues
}

const show = (value: unknown) => (typeof value === "string" ? value : JSON.stringify(value))
