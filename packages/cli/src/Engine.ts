/** `distri engine copy`: moves a database between the embedded log and NATS JetStream, as a backup. */
import { Backup, Client, TakeBackup } from "@distri/core"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { prepareFolder, summarize } from "./Backups.ts"
import { CloudClient, hasReplied, nodeStats, nodeViews } from "./Connection.ts"
import * as Files from "./Files.ts"
import { countFlag, optionalFlag, textFlag } from "./Flags.ts"
import { describe, formatBytes, report } from "./Output.ts"
import { Unusable, unusable } from "./Program.ts"
import * as Progress from "./Progress.ts"

const flags = {
  from: textFlag(
    "from",
    "URL|FILE",
    "A stream, or a file from distri backup or recover. Default: the running cloud"
  ),
  to: Flag.String("to").pipe(
    Flag.withMetavar("URL|DIR"),
    Flag.withDescription("A stream that does not exist yet, or an empty data folder")
  ),
  creds: textFlag("creds", "FILE", "A NATS credentials file"),
  replicas: optionalFlag(
    Flag.Literals("replicas", ["1", "3", "5"]),
    "The NATS servers that keep the stream. Default: 3"
  ),
  maxBytes: countFlag("max-bytes", "The size limit of the new stream. Default: 1 GiB")
}
type Flags = Command.Command.Config.Infer<typeof flags>

const isUrl = (place: string) => place.includes("://")

/** The NATS client is an optional dependency. */
const loadJetStream = Effect.tryPromise({
  try: async () => (await import("@distri/jetstream")).JetStreamBackup,
  catch: (error) =>
    new Unusable({
      issue: `${(error as Error).message}\nwith the package distri, install @nats-io/jetstream@3.4 and @nats-io/transport-node@3.4; with @distri/cli, install @distri/jetstream`
    })
})

const natsOptions = Effect.fnUntraced(function* (
  servers: string,
  { creds, maxBytes, replicas }: Flags
) {
  const credentials = creds && new TextDecoder().decode(yield* Files.readAll(Files.read(creds), 1))
  return { servers, credentials, maxBytes, replicas: replicas && (Number(replicas) as 1 | 3 | 5) }
})

const copyBytes = Effect.fnUntraced(function* <E, R>(
  source: Stream.Stream<Uint8Array, E, R>,
  name: string,
  given: Flags
) {
  const bytes = Progress.ofBytes(source, "reading")
  if (!isUrl(given.to)) return yield* prepareFolder(given.to, bytes, name)
  const { restore } = yield* loadJetStream
  const options = yield* natsOptions(given.to, given)
  const backup = yield* Backup.read(bytes, Files.nameOf(name))
  const add = yield* Progress.counter("writing", undefined, formatBytes)
  yield* restore(options, {
    ...backup,
    bytes: Stream.tap(backup.bytes, ({ length }) => add(length))
  })
  return backup
}, Effect.scoped)

const copyRunningCloud = Effect.fnUntraced(function* (given: Flags) {
  yield* nodeViews
  const backup = yield* copyBytes((yield* Client).stream(TakeBackup, {}), "the snapshot", given)
  const changed = (yield* nodeStats)
    .filter(hasReplied)
    .flatMap(({ collections }) => collections)
    .find(({ version }) => version > backup.version)
  if (changed === undefined) return backup
  return yield* unusable(
    `the copy has version ${backup.version}, but ${changed.name} was written to after that. To lose no write, delete the copy, stop all writers, and copy again`
  )
}, Effect.provide(CloudClient))

const copyDatabase = Effect.fnUntraced(function* (given: Flags) {
  const { from } = given
  if (from === undefined) return yield* copyRunningCloud(given)
  if (!isUrl(from)) return yield* copyBytes(Files.read(from), from, given)
  const { take } = yield* loadJetStream
  return yield* copyBytes(take(yield* natsOptions(from, given)), "the snapshot", given)
}, Effect.provide(SecureRandom.layerWebCrypto))

const copy = Command.make(
  "copy",
  flags,
  Effect.fnUntraced(function* (given) {
    if (!isUrl(given.to) && /:\d+(\/|,|$)/.test(given.to))
      return yield* unusable(
        "--to looks like an address; write a stream as nats://HOST:PORT/STREAM"
      )
    const { json, text } = summarize("", yield* copyDatabase(given))
    const next = isUrl(given.to)
      ? "start them with the option engine, and without a data folder"
      : `give each node a copy of ${given.to} as its data folder (DISTRI_DATA), and start them without the option engine`
    yield* report(
      { ...json, file: undefined },
      `copied and verified ${text}\nLater writes are not in the copy. Stop all nodes, then ${next}.`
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
