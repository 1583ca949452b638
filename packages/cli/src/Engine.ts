/**
 * `distri engine copy`: migrates a database between the embedded log and NATS JetStream, by taking a backup
 * and restoring it.
 */
import { Backup, Client, TakeBackup } from "@distri/core"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { prepareFolder, summarize } from "./Backups.ts"
import { clientLayer, hasReplied, discoverStats, discoverViews } from "./Connection.ts"
import * as Files from "./Files.ts"
import { countFlag, optionalFlag, textFlag } from "./Flags.ts"
import { describe, formatBytes, noteIgnored, report } from "./Output.ts"
import { UserError, failCommand } from "./Program.ts"
import * as Progress from "./Progress.ts"

const flags = {
  from: textFlag(
    "from",
    "URL|FILE",
    "A NATS stream, or a file from distri backup or recover. Default: the running cloud"
  ),
  to: Flag.String("to").pipe(
    Flag.withMetavar("URL|DIR"),
    Flag.withDescription("A NATS stream that does not exist yet, or an empty data folder")
  ),
  creds: textFlag("creds", "FILE", "A NATS credentials file"),
  replicas: optionalFlag(
    Flag.Literals("replicas", ["1", "3", "5"]),
    "The NATS servers that keep the stream. Default: 3"
  ),
  maxBytes: countFlag("max-bytes", "The size limit of the new stream. Default: 1 GiB")
}
type Flags = Command.Command.Config.Infer<typeof flags>

const isUrl = (location: string) => location.includes("://")
const hasPort = (location: string) => /:\d+(\/|,|$)/.test(location)

/** The NATS client is an optional dependency. */
const loadJetStream = Effect.tryPromise({
  try: async () => (await import("@distri/jetstream")).JetStreamBackup,
  catch: (error) =>
    new UserError({
      issue: `${(error as Error).message}\nwith the package distri, install @nats-io/jetstream@3.4 and @nats-io/transport-node@3.4; with @distri/cli, install @distri/jetstream`
    })
})

const credentialsMaxMiB = 1

const natsOptions = Effect.fnUntraced(function* (
  servers: string,
  { creds, maxBytes, replicas }: Flags
) {
  const credentials =
    creds && new TextDecoder().decode(yield* Files.readAll(Files.read(creds), credentialsMaxMiB))
  return { servers, credentials, maxBytes, replicas: replicas && (Number(replicas) as 1 | 3 | 5) }
})

/** Restores the backup in `source` to the destination `--to`. */
const restoreToDestination = Effect.fnUntraced(function* <E, R>(
  source: Stream.Stream<Uint8Array, E, R>,
  sourceName: string,
  args: Flags
) {
  const bytes = Progress.ofBytes(source, "reading")
  if (!isUrl(args.to)) return yield* prepareFolder(args.to, bytes, sourceName)
  const { restore } = yield* loadJetStream
  const options = yield* natsOptions(args.to, args)
  const backup = yield* Backup.read(bytes, Files.inputNameOf(sourceName))
  const addProgress = yield* Progress.counter("writing", undefined, formatBytes)
  yield* restore(options, {
    ...backup,
    bytes: Stream.tap(backup.bytes, ({ length }) => addProgress(length))
  })
  return backup
}, Effect.scoped)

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
    `the copy has version ${backup.version}, but ${changedCollection.name} was written to after that. To lose no write, delete the copy, stop all writers, and copy again`
  )
}, Effect.provide(clientLayer))

const copyDatabase = Effect.fnUntraced(function* (args: Flags) {
  const { from } = args
  if (from === undefined) return yield* copyRunningCloud(args)
  if (!isUrl(from)) return yield* restoreToDestination(Files.read(from), from, args)
  const { take: takeBackup } = yield* loadJetStream
  return yield* restoreToDestination(
    takeBackup(yield* natsOptions(from, args)),
    "the snapshot",
    args
  )
}, Effect.provide(SecureRandom.layerWebCrypto))

const copy = Command.make(
  "copy",
  flags,
  Effect.fnUntraced(function* (args) {
    if (!isUrl(args.to) && hasPort(args.to))
      return yield* failCommand(
        "--to looks like an address; write a stream as nats://HOST:PORT/STREAM"
      )
    if (!isUrl(args.to)) {
      const { creds, from = "", maxBytes, replicas } = args
      yield* noteIgnored(
        { creds: !!creds && !isUrl(from), "max-bytes": !!maxBytes, replicas: !!replicas },
        "when copying to a folder"
      )
    }
    // The copy has no backup file, so the report omits `file`.
    const { json, text } = summarize("", yield* copyDatabase(args))
    const nextStep = isUrl(args.to)
      ? "start them with the option engine, and without a data folder"
      : `give each node a copy of ${args.to} as its data folder (DISTRI_DATA), and start them without the option engine`
    yield* report(
      { ...json, file: undefined },
      `copied and verified ${text}\nLater writes are not in the copy. Stop all nodes, then ${nextStep}.`
    )
  })
).pipe(
  describe(
    "Copies the whole database to a new stream or data folder, and verifies its version and digest. Stop all writers first. A URL is nats://[USER:PASSWORD@]HOST[:PORT]/STREAM",
    "distri engine copy --to nats://nats-1/shop",
    "distri engine copy --from shop.backup --to nats://nats-1/shop",
    "distri engine copy --from nats://nats-1/shop --to /var/lib/shop"
  )
)

export const engine = Command.make("engine").pipe(
  describe(
    "Moves a cloud between the embedded log and NATS JetStream",
    "distri engine copy --help"
  ),
  Command.withSubcommands([copy])
)
