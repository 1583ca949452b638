/**
 * `distri engine copy`: migrates a database between the embedded log, NATS JetStream and PostgreSQL, by taking a
 * backup and restoring it.
 */
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { type Backup, Client, TakeBackup } from "@distri/core"
import { load, summarize } from "./restore/backupFile.ts"
import { prepareFolder } from "./Backups.ts"
import * as BackupSource from "./restore/backupSource.ts"
import { clientLayer, discoverStats, discoverViews, hasReplied } from "./terminal/Connection.ts"
import * as Files from "./terminal/Files.ts"
import { countFlag, optionalFlag, textFlag } from "./terminal/Flags.ts"
import { move } from "./move/command.ts"
import { describe, formatBytes, noteIgnored, report } from "./terminal/Output.ts"
import { failCommand, UserError } from "./terminal/Program.ts"
import * as Progress from "./terminal/Progress.ts"
import * as Archived from "./restore/archived.ts"

const flags = {
  from: textFlag(
    "from",
    "URL|FILE",
    "A PostgreSQL schema, a NATS stream, a storage location with backups, or a file from distri backup or recover. Default: the running cloud"
  ),
  to: Flag.String("to").pipe(
    Flag.withMetavar("URL|DIR"),
    Flag.withDescription(
      "A PostgreSQL schema or NATS stream that does not exist yet, or an empty data folder"
    )
  ),
  ...Archived.flags,
  creds: textFlag("creds", "FILE", "A NATS credentials file"),
  replicas: optionalFlag(
    Flag.Literals("replicas", ["1", "3", "5"]),
    "The number of NATS servers that replicate the stream. Default: 3"
  ),
  maxBytes: countFlag("max-bytes", "The size limit of the new stream. Default: 1 GiB"),
  natsOptions: textFlag(
    "nats-options",
    "JSON",
    'Further options of JetStreamLog.layer, such as {"connection":{"tls":{"caFile":"ca.pem"}}}'
  )
}
type Flags = Command.Command.Config.Infer<typeof flags>

/** A URL may have a password, so no message repeats a location that could be one. */
const kindOf = (location: string) =>
  /^postgres(ql)?:\/\//i.test(location) ? "postgres" : location.includes("://") ? "nats" : "path"

const looksLikeUrl = (location: string) =>
  /^(postgres(ql)?|nats):|^[^/]*:[^/]*@|(^|\s)(host|dbname|password)=/i.test(location)
const hasPort = (location: string) => /:\d+(\/|,|$)/.test(location)

/** The clients of the engines are optional dependencies. */
const loadEngine = <A>(run: () => Promise<A>, name: string, dependencies: string) =>
  Effect.tryPromise({
    try: run,
    catch: (error) =>
      new UserError({
        issue: `${(error as Error).message}\nwith the package distri, install ${dependencies}; with @distri/cli, install @distri/${name}`
      })
  })

const loadJetStream = loadEngine(
  async () => (await import("@distri/jetstream")).JetStreamBackup,
  "jetstream",
  "@nats-io/jetstream@3.4 and @nats-io/transport-node@3.5"
)

const loadPostgres = loadEngine(
  async () => (await import("@distri/postgres")).PostgresBackup,
  "postgres",
  "@effect/sql-pg, in the version of effect (4.2.1 or later)"
)

const credentialsMaxMiB = 1

const decodeObject = Schema.decodeEffect(
  Schema.fromJsonString(Schema.Record(Schema.String, Schema.Unknown))
)

const natsOptions = Effect.fnUntraced(function* (
  servers: string,
  { creds, maxBytes, natsOptions: json = "{}", replicas }: Flags
) {
  const credentials =
    creds && new TextDecoder().decode(yield* Files.readAll(Files.read(creds), credentialsMaxMiB))
  // The error of the parser would quote the text, which may have a password.
  const further = yield* Effect.catchTag(decodeObject(json), "SchemaError", () =>
    failCommand(`--nats-options takes a JSON object, such as {"startTimeout":"2 minutes"}`)
  )
  const count = replicas && (Number(replicas) as 1 | 3 | 5)
  return {
    ...further,
    servers,
    ...(credentials && { credentials }),
    ...(maxBytes && { maxBytes }),
    ...(count && { replicas: count })
  }
})

const restoreToStream = Effect.fnUntraced(function* <E, R>(
  bytes: Stream.Stream<Uint8Array, E, R>,
  sourceName: string,
  args: Flags
) {
  const { restore } = yield* loadJetStream
  const options = yield* natsOptions(args.to, args)
  const backup = yield* load(bytes, sourceName)
  const addProgress = yield* Progress.counter("writing", undefined, formatBytes)
  yield* restore(options, {
    ...backup,
    bytes: Stream.tap(backup.bytes, ({ length }) => addProgress(length))
  })
  return backup
}, Effect.scoped)

const restoreToSchema = Effect.fnUntraced(function* <E, R>(
  bytes: Stream.Stream<Uint8Array, E, R>,
  sourceName: string,
  url: string
) {
  const { restore } = yield* loadPostgres
  const onVerified = yield* Progress.counter("verifying", undefined, formatBytes)
  return yield* restore({ url }, bytes, {
    source: Files.inputNameOf(sourceName),
    onVerified
  })
}, Effect.scoped)

/** Restores the backup in `source` to the destination `--to`. */
const restoreToDestination = Effect.fnUntraced(function* <E, R>(
  source: Stream.Stream<Uint8Array, E, R>,
  sourceName: string,
  args: Flags
) {
  const kind = kindOf(args.to)
  const action = kind === "postgres" ? "copying" : "reading"
  const bytes = Progress.ofBytes(source, action, yield* Files.sizeOf(sourceName))
  const backup: Backup.Summary =
    kind === "postgres"
      ? yield* restoreToSchema(bytes, sourceName, args.to)
      : kind === "nats"
        ? yield* restoreToStream(bytes, sourceName, args)
        : yield* prepareFolder(args.to, bytes, sourceName)
  return backup
})

const copyRunningCloud = Effect.fnUntraced(function* (args: Flags) {
  // Discovers the nodes, and fails if none is reachable.
  yield* discoverViews
  const backup = yield* restoreToDestination(
    (yield* Client).stream(TakeBackup, {}),
    "the snapshot",
    args
  )
  const changedCollection = (yield* discoverStats)
    .filter(hasReplied)
    .flatMap(({ collections }) => collections)
    .find(({ version }) => version > backup.version)
  if (changedCollection === undefined) return backup
  return yield* failCommand(
    `the copy has version ${backup.version}, but ${changedCollection.name} was written to after that. To lose no write, delete the copy${kindOf(args.to) === "postgres" ? " (drop schema NAME cascade)" : ""}, stop all writers, and copy again`
  )
}, Effect.provide(clientLayer))

const copyDatabase = Effect.fnUntraced(
  function* (args: Flags) {
    const { from } = args
    const isBackup =
      from !== undefined && (kindOf(from) === "path" || BackupSource.isInBucket(from))
    if (!isBackup && (args.at ?? args.history) !== undefined)
      return yield* failCommand("--at and --history need --from with a storage")
    if (from === undefined) return yield* copyRunningCloud(args)
    if (isBackup) {
      const source = yield* BackupSource.open(from, args)
      return yield* restoreToDestination(source.bytes, source.file, args)
    }
    const bytes: Stream.Stream<Uint8Array, Error, SecureRandom.SecureRandom> =
      kindOf(from) === "postgres"
        ? (yield* loadPostgres).take({ url: from })
        : (yield* loadJetStream).take(yield* natsOptions(from, args))
    return yield* restoreToDestination(bytes, "the snapshot", args)
  },
  Effect.scoped,
  Effect.provide(SecureRandom.layerWebCrypto)
)

const checkFlags = Effect.fnUntraced(function* ({
  creds,
  from = "",
  maxBytes,
  natsOptions: json,
  replicas,
  to
}: Flags) {
  const isAddress = {
    from: kindOf(from) === "path" && looksLikeUrl(from),
    to: kindOf(to) === "path" && (looksLikeUrl(to) || hasPort(to))
  }
  for (const flag of ["from", "to"] as const)
    if (isAddress[flag])
      return yield* failCommand(
        `--${flag} looks like an address; write a stream as nats://HOST:PORT/STREAM, a schema as postgres://USER@HOST:PORT/DATABASE?schema=NAME, or a path with ./ in front`
      )
  if (kindOf(to) !== "nats")
    yield* noteIgnored(
      {
        creds: !!creds && kindOf(from) !== "nats",
        "nats-options": !!json && kindOf(from) !== "nats",
        "max-bytes": !!maxBytes,
        replicas: !!replicas
      },
      `when copying to ${kindOf(to) === "path" ? "a folder" : "PostgreSQL"}`
    )
})

const copy = Command.make(
  "copy",
  flags,
  Effect.fnUntraced(function* (args) {
    yield* checkFlags(args)
    // The copy has no backup file, so the report omits `file`.
    const { json, text } = summarize("", yield* copyDatabase(args))
    const nextStep =
      kindOf(args.to) !== "path"
        ? "start them with the option engine, and without a data folder"
        : `give each node a copy of ${args.to} as its data folder (DISTRI_DATA), and start them without the option engine`
    yield* report(
      { ...json, file: undefined },
      `copied and verified ${text}\nLater writes are not in the copy. Stop all nodes, then ${nextStep}.`
    )
  })
).pipe(
  describe(
    "Copies the whole database to a new PostgreSQL schema, NATS stream or data folder, and verifies its version and digest. Stop all writers first. A URL is postgres://USER[:PASSWORD]@HOST[:PORT]/DATABASE[?schema=NAME&OPTION=VALUE], or nats://[USER:PASSWORD@]HOST[:PORT]/STREAM",
    'distri engine copy --to "postgres://shop@db/shop?schema=shop"',
    "distri engine copy --from postgres://shop@db/shop --to /var/lib/shop",
    "distri engine copy --to nats://nats-1/shop",
    "distri engine copy --from shop.backup --to nats://nats-1/shop",
    "distri engine copy --from nats://nats-1/shop --to /var/lib/shop"
  )
)

export const engine = Command.make("engine").pipe(
  describe(
    "Moves a cloud between the embedded log, NATS JetStream and PostgreSQL",
    "distri engine move --dry-run",
    "distri engine copy --help"
  ),
  Command.withSubcommands([move, copy])
)
