/**
 * Reads node and client settings from environment variables. `DISTRI_NODES` is the same on every machine, and
 * each node finds its own entry by host name or IP address.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { randomBytes } from "node:crypto"
import * as net from "node:net"
import { resolve, sep } from "node:path"
import { existsSync } from "node:fs"
import type { EngineLayer } from "@distri/log/protocol/LogEngine"
import type { CloudNodeOptions } from "@distri/core/cloud/options/CloudNodeOptions"
import { NodeId } from "@distri/rpc/wire/UpdateInfo"
import type { Storage } from "@distri/database/protocol/storage/Storage"
import { storageUnderDev } from "@distri/database/protocol/storage/underDev"
import * as Address from "@distri/rpc/transport/Address"
import { engineOfVariable, placeUnderDev } from "@distri/core/cloud/options/Deployment"
import * as StorageLocation from "./StorageLocation.ts"
import * as DevStorage from "./devStorage.ts"
import { isLoopback as isLoopbackIp } from "./loopbackOnly.ts"
import { findMisspelt, warnOfMisspelt } from "./misspeltVariables.ts"
import { Environment, LocalMachine, Lookup } from "./machine.ts"

/**
 * An environment variable has a value that cannot be used. `issue` says why, and how to fix it.
 *
 * @category errors
 */
export class SettingRefused extends Schema.TaggedError<SettingRefused>()("SettingRefused", {
  variable: Schema.String,
  issue: Schema.String
}) {
  override get message() {
    return `${this.variable}: ${this.issue}`
  }
}

/** @category models */
export interface Settings {
  /** The node's name. Default: its advertised address. */
  readonly name: string
  /** The address that other processes dial to reach this node. */
  readonly advertise: string
  /** The address to bind. */
  readonly listen: string
  /** The other addresses in `DISTRI_NODES`. */
  readonly seeds: ReadonlyArray<string>
  /** The folder for the node's data. If undefined, the data is kept in memory. */
  readonly data: string | undefined
  /** The PostgreSQL engine. Absent if `DISTRI_ENGINE` is unset or empty. */
  readonly engine?: EngineLayer
  /** The path of the backup that a new cloud starts from. Absent if `DISTRI_RESTORE` is unset or empty. */
  readonly restore?: string
  /** The later writes in the storage that the cloud gives up. Absent if `DISTRI_ABANDON` is unset or empty. */
  readonly abandon?: string
  /** The new expiries that may delete stored documents. Absent if `DISTRI_CONFIRM_EXPIRY` is unset or empty. */
  readonly confirmExpiry?: string
  /** False for a compute-only node. Absent if `DISTRI_VOTER` is unset or empty. */
  readonly voter?: boolean
  /** Absent if `DISTRI_STORAGE` is unset or empty. */
  readonly storage?: Layer.Layer<Storage>
}

const defaultAddress = "127.0.0.1:7400"

const readNodes = Effect.gen(function* () {
  const { DISTRI_NODES, DISTRI_SELF } = yield* Environment
  if (DISTRI_NODES === undefined) return [yield* parseSelf(DISTRI_SELF || defaultAddress)]
  const nodes = yield* orSettingError("DISTRI_NODES", Address.list(DISTRI_NODES))
  return yield* Effect.forEach(nodes, (node) => checkDialable("DISTRI_NODES", node))
})

/** The settings of a node. */
export const readForNode: Effect.Effect<Settings, SettingRefused> = Effect.gen(function* () {
  yield* warnOfMisspelt("DISTRI_ABANDON", "DISTRI_DATA", "DISTRI_NAME", "DISTRI_SELF")
  const { DISTRI_ABANDON, DISTRI_NAME, DISTRI_RESTORE, DISTRI_SELF, DISTRI_UNDER_DEV } =
    yield* Environment
  const confirmExpiry = (yield* Environment)["DISTRI_CONFIRM_EXPIRY"]?.trim()
  yield* refuseMisspelt
  yield* warnOfQuotedSecrets
  const data = yield* readData
  const nodes = yield* readNodes
  const self = DISTRI_SELF === undefined ? yield* findSelf(nodes) : yield* parseSelf(DISTRI_SELF)
  const name = DISTRI_NAME?.trim() ?? self
  if (!Schema.is(NodeId)(name))
    return yield* settingError(
      "DISTRI_NAME",
      `"${name}" is not a valid name; use up to 128 letters, digits and . _ : @ [ ] -, or unset it`
    )
  return {
    name,
    advertise: self,
    // A node with a loopback address listens only there. Any other node listens on all interfaces.
    listen: Address.isLoopback(self) ? self : yield* wildcardAddress(Address.parts(self).port),
    seeds: nodes.filter((node) => node !== self),
    data,
    ...(yield* DISTRI_UNDER_DEV ? readEngineUnderDev(data) : readEngine(data)),
    ...(yield* readVoter),
    ...(yield* DISTRI_UNDER_DEV ? readStorageUnderDev(data) : readStorage(data)),
    ...(DISTRI_ABANDON?.trim() ? { abandon: DISTRI_ABANDON.trim() } : {}),
    ...(confirmExpiry ? { confirmExpiry } : {}),
    ...(DISTRI_RESTORE ? { restore: DISTRI_RESTORE.trim() } : {})
  }
})

/** Without one of these, the node would create an empty cloud of its own (DP3). */
const refuseMisspelt = Effect.gen(function* () {
  for (const variable of ["DISTRI_NODES", "DISTRI_ENGINE", "DISTRI_RESTORE"] as const) {
    const issue = yield* findMisspelt(variable)
    const value = variable === "DISTRI_NODES" ? "" : ", which may be empty"
    if (issue !== undefined)
      return yield* settingError(
        variable,
        `${issue} To keep that variable, also set ${variable}${value}`
      )
  }
})

const readData: Effect.Effect<string | undefined, SettingRefused> = Effect.gen(function* () {
  const { DISTRI_DATA, DISTRI_UNDER_DEV } = yield* Environment
  const data = DISTRI_DATA?.trim()
  if (data === undefined || data === ":memory:") return undefined
  if (data === "")
    return yield* Effect.fail(
      "it is empty; name a folder, or write :memory: to keep data in memory"
    )
  if (!DISTRI_UNDER_DEV) yield* checkPath("DISTRI_DATA", data)
  return data
}).pipe(Effect.mapError((issue) => settingError("DISTRI_DATA", issue)))

const readEngine = Effect.fnUntraced(function* (data: string | undefined) {
  const engine = yield* engineIn("DISTRI_ENGINE")
  if (engine === undefined) return {}
  if (data === undefined) return { engine, [engineOfVariable]: engine }
  return yield* settingError(
    "DISTRI_ENGINE",
    'a node on PostgreSQL has no data folder, so unset DISTRI_DATA. If the folder has data, first run "distri engine move" while the old cloud runs'
  )
})

/** The program's engine may be production's, whose jobs the node would run, and whose data it would migrate (PG36). */
const readEngineUnderDev = Effect.fnUntraced(function* (data: string | undefined) {
  const { DISTRI_ENGINE } = yield* Environment
  const engine = yield* engineIn("DISTRI_DEV_ENGINE")
  const log = Effect.runForkWith(yield* Effect.context<never>())
  const place = (given: CloudNodeOptions): CloudNodeOptions => {
    if (engine !== undefined) return { ...given, data: undefined, engine }
    if (given.engine === undefined && !DISTRI_ENGINE?.trim()) return given
    log(
      Effect.logInfo(
        `distri dev keeps the data in ${data}, and not in the program's engine, which may be production's; to develop on PostgreSQL, set DISTRI_DEV_ENGINE to the URL of a database for development`
      )
    )
    return { ...given, data, engine: undefined }
  }
  return { [placeUnderDev]: place }
})

/** Messages never show the URL, which may have a password. */
const engineIn = Effect.fnUntraced(
  function* (variable: string) {
    const url = (yield* Environment)[variable]?.trim()
    if (!url) return undefined
    if (!/^postgres(ql)?:\/\//i.test(url))
      return yield* Effect.fail(
        "write postgres://USER:PASSWORD@HOST:PORT/DATABASE?schema=NAME without quotes, or unset it"
      )
    return Layer.orDie((yield* loadPostgres).layer({ url }))
  },
  (effect, variable) => Effect.mapError(effect, (issue) => settingError(variable, issue))
)

interface Postgres {
  readonly layer: (options: { url: string }) => EngineLayer<unknown>
}

/** In a bundle, `--inject:distri/postgres` binds this name to the export of that module. */
declare const PostgresEngine: Postgres | undefined

/** From a build, in the package `distri`, as a package of its own, and in this repository, where a dependency would be a cycle. */
const postgresModules = [
  "distri/postgres",
  "../../../postgres/src/index.js",
  "@distri/postgres",
  "../../postgres/src/index.ts"
]

/** By a variable, so that a bundler does not look for the optional driver. */
const importPostgres = Effect.firstSuccessOf(
  postgresModules.map((name) =>
    Effect.tryPromise({
      try: (): Promise<{ readonly PostgresEngine: Postgres }> =>
        import(/* @vite-ignore */ /* webpackIgnore: true */ name),
      catch: () =>
        'the engine cannot be loaded; install @effect/sql-pg, in the version of effect (4.2.1 or later). If this program is a bundle, build it again with the flag "--inject:distri/postgres" of esbuild, or keep the package distri external'
    })
  )
)

const loadPostgres = Effect.suspend(() =>
  typeof PostgresEngine === "undefined"
    ? Effect.map(importPostgres, (module) => module.PostgresEngine)
    : Effect.succeed(PostgresEngine)
)

const openStorage = (variable: string, location: string) =>
  Effect.tap(StorageLocation.open(location), () =>
    location.startsWith("s3:") ? Effect.void : checkPath(variable, location)
  )

const readVoter: Effect.Effect<Pick<Settings, "voter">, SettingRefused> = Effect.gen(function* () {
  yield* warnOfMisspelt("DISTRI_VOTER")
  const text = (yield* Environment).DISTRI_VOTER?.trim()
  if (!text) return {}
  if (/^(true|yes|on|1)$/i.test(text)) return { voter: true }
  if (/^(false|no|off|0)$/i.test(text)) return { voter: false }
  return yield* settingError(
    "DISTRI_VOTER",
    `"${text}" is neither true nor false; write false for a compute-only node, or unset it`
  )
})

const readStorage = Effect.fnUntraced(
  function* (data: string | undefined) {
    yield* warnOfMisspelt("DISTRI_STORAGE")
    const location = (yield* Environment).DISTRI_STORAGE?.trim()
    if (!location) return {}
    if (
      data &&
      !location.startsWith("s3:") &&
      (resolve(location) + sep).startsWith(resolve(data) + sep)
    )
      return yield* Effect.fail("it would be lost with the data; name a folder outside DISTRI_DATA")
    return { storage: yield* openStorage("DISTRI_STORAGE", location) }
  },
  Effect.mapError((issue) => settingError("DISTRI_STORAGE", issue))
)

const readStorageUnderDev = Effect.fnUntraced(function* (data: string | undefined) {
  const { DISTRI_DEV_STORAGE: location, DISTRI_STORAGE } = yield* Environment
  if (!location) return yield* readStorage(data)
  const own = yield* Effect.mapError(openStorage("DISTRI_DEV_STORAGE", location), (issue) =>
    settingError("DISTRI_DEV_STORAGE", issue)
  )
  const given = DISTRI_STORAGE === location ? {} : yield* readStorage(data)
  return { storage: own, ...given, [storageUnderDev]: DevStorage.choose(own, location) }
})

/** The settings of a client: all nodes are seeds, the addresses that it dials first. */
export const readForClient: Effect.Effect<Pick<Settings, "seeds">, SettingRefused> = Effect.map(
  Effect.andThen(warnOfMisspelt("DISTRI_NODES"), readNodes),
  (seeds) => ({ seeds })
)

const secretLengthMin = 32
let testSecret: string | undefined

/** The secret with which the program signs its tokens. Messages never show it. */
export const readSecret: Effect.Effect<string, SettingRefused> = Effect.gen(function* () {
  yield* warnOfMisspelt("DISTRI_SECRET")
  const { DISTRI_SECRET, NODE_ENV } = yield* Environment
  const secret = DISTRI_SECRET?.trim() ?? ""
  if (secret.length >= secretLengthMin) return secret
  if (secret === "" && NODE_ENV === "test") return (testSecret ??= randomBytes(32).toString("hex"))
  return yield* settingError(
    "DISTRI_SECRET",
    `it ${secret === "" ? "is not set" : `has fewer than ${secretLengthMin} characters`}; run "openssl rand -hex 32" once, and give the result to every node and gateway`
  )
})

const settingError = (variable: string, issue: string) => new SettingRefused({ variable, issue })

const parseSelf = (text: string) =>
  Effect.flatMap(orSettingError("DISTRI_SELF", Address.parse(text)), (self) =>
    checkDialable("DISTRI_SELF", self)
  )

const orSettingError = <A>(variable: string, result: Result.Result<A, Address.InvalidAddress>) =>
  Effect.mapError(Effect.fromResult(result), ({ message }) => settingError(variable, message))

/** Rejects wildcard hosts and port 0, which other machines cannot dial. */
const checkDialable = (variable: string, address: Address.Address) => {
  const { host, port } = Address.parts(address)
  if (port !== 0 && host !== "0.0.0.0" && host !== "::") return Effect.succeed(address)
  return Effect.fail(
    settingError(
      variable,
      `other machines cannot connect to ${address}; write the address or name of the machine, and the port`
    )
  )
}

/** Finds the entry of `nodes` that refers to this machine. */
const findSelf = Effect.fnUntraced(function* (nodes: ReadonlyArray<Address.Address>) {
  const { hostname } = yield* LocalMachine
  // Compares host names first, which works even while DNS is down.
  const byHostname = nodes.filter((node) => isSameHost(Address.parts(node).host, hostname))
  const localEntries =
    byHostname.length > 0
      ? byHostname
      : yield* Effect.filter(nodes, resolvesToThisMachine, { concurrency: "unbounded" })
  const [self, ...others] = localEntries
  if (self === undefined)
    return yield* settingError(
      "DISTRI_NODES",
      `none of ${nodes.join(", ")} is this machine, ${hostname}; add it, or set DISTRI_SELF to the address at which others reach this node`
    )
  if (others.length > 0)
    return yield* settingError(
      "DISTRI_NODES",
      `${localEntries.join(" and ")} are all this machine; say which of them this node is, as in DISTRI_SELF=${self}`
    )
  return self
})

/** `host` comes from an `Address`, so it is in lower case. Either name may have a domain suffix. */
const isSameHost = (host: string, localHostname: string) => {
  const localName = localHostname.toLowerCase()
  return (
    net.isIP(host) === 0 &&
    (host === localName || host.startsWith(`${localName}.`) || localName.startsWith(`${host}.`))
  )
}

/** False if the lookup fails. */
const resolvesToThisMachine = Effect.fnUntraced(function* (node: Address.Address) {
  const lookup = yield* Lookup
  const { addresses } = yield* LocalMachine
  return yield* Effect.callback<boolean>((resume) =>
    lookup(Address.parts(node).host, { all: true }, (_error, results = []) =>
      resume(
        Effect.succeed(
          results.some(({ address }) => isLoopbackIp(address) || addresses.includes(address))
        )
      )
    )
  )
})

/** Returns the wildcard address for `port`. Prefers IPv6, because such a socket also accepts IPv4. */
export const wildcardAddress = (port: number) =>
  Effect.map(LocalMachine, ({ addresses }) =>
    addresses.some((address) => net.isIPv6(address)) ? `[::]:${port}` : `0.0.0.0:${port}`
  )

// Finds shell syntax that has reached a variable unprocessed (DP3). Compose and systemd remove the quotes in an env
// file, but `docker run --env-file`, kubectl and `export $(cat .env)` keep them.
//
// Addresses, names and switches fail to parse by themselves. Any text is a valid path or secret, so those are checked
// here. Nothing is corrected, because a running cloud may have used the value as it is.

const quoted =
  "it contains quotes, which the program that loaded it has not removed; write the value without them"

/** Omits the value, since a URL may contain a password. */
const mistakeIn = (path: string): string | undefined => {
  if (/^["'`“‘]|["'`”’]$/.test(path)) return quoted
  if (/^~|(^|\/)\$[A-Z_]|\$[{(]/.test(path))
    return "it contains ~ or a variable, which no shell has expanded; write the full path"
  if (/\s#/.test(path)) return "it contains a comment; move that to a line of its own"
  return /^[a-z][\w+.-]+:\/|^s3;?\/\//i.test(path)
    ? "it looks like a URL, but would be used as a local path; only a storage can be a bucket, as s3://BUCKET/PREFIX"
    : undefined
}

/** Fails with the mistake in `path`. Only warns if the path exists, since it may have data. */
const checkPath = (variable: string, path: string): Effect.Effect<void, string> => {
  const mistake = mistakeIn(path)
  if (mistake === undefined) return Effect.void
  return existsSync(path)
    ? Effect.logWarning(
        `${variable}: ${mistake}. A local path of that name exists and is used, so move its contents first`
      )
    : Effect.fail(mistake)
}

const isSecret = /^(DISTRI_(SECRET|METRICS_TOKEN)|DASHBOARD_TOKEN|(AWS|BETTER_AUTH)_\w+)$/

/** Without its quotes, `DISTRI_SECRET` is another secret, and all users are logged out. */
const warnOfQuotedSecrets = Effect.gen(function* () {
  for (const [name, value = ""] of Object.entries(yield* Environment))
    if (isSecret.test(name) && /^(["']).*\1$/.test(value.trim()))
      yield* Effect.logWarning(
        `${name} is used with its quotes, which the program that loaded it has not removed; Compose, systemd and node --env-file would read another value from the same line`
      )
})
