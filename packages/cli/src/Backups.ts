/** `distri backup` and `restore`. */
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as FileSystem from "effect/FileSystem"
import * as Stream from "effect/Stream"
import { existsSync } from "node:fs"
import * as path from "node:path"
import { Backup, Client, TakeBackup } from "@distri/core"
import { backupName } from "@distri/log/storage/DiskStorage"
import { Disk } from "@distri/log/storage/Disk"
import * as NodeDisk from "@distri/node/NodeDisk"
import { load, openCollections, summarize, verifyWithKeys } from "./restore/backupFile.ts"
import * as BackupSource from "./restore/backupSource.ts"
import { atNode, clientLayer, hasClientKey, withClient } from "./terminal/Connection.ts"
import { skipTriggers } from "./db/checks.ts"
import * as Files from "./terminal/Files.ts"
import { argument, force, textFlag } from "./terminal/Flags.ts"
import {
  describe,
  formatBytes,
  JsonFlag,
  note,
  noteIgnored,
  notFound,
  report,
  reportAll,
  table
} from "./terminal/Output.ts"
import { failCommand, print, StandardStreams, type UserError, warn } from "./terminal/Program.ts"
import * as Progress from "./terminal/Progress.ts"
import * as Archived from "./restore/archived.ts"
import * as Changes from "./restore/changes.ts"
import * as Fields from "./restore/fields.ts"
import * as Filtered from "./restore/filtered.ts"
import {
  findConflict,
  type RestoreFlags,
  restoreFlags,
  rewindsCollections
} from "./restore/flags.ts"
import * as Whole from "./restore/whole.ts"

/** Writes a backup, and verifies it before the file appears. */
export const save = <E, R>(bytes: Stream.Stream<Uint8Array, E, R>, file: string, force: boolean) =>
  Files.writeTo(file, force, (write) =>
    Backup.verify(Stream.tap(Progress.ofBytes(bytes, "saving"), write))
  )

export const backup = Command.make(
  "backup",
  {
    file: argument("FILE", "The file to write, or - for standard output"),
    node: textFlag("node", "NODE", "Takes the backup from this node"),
    force
  },
  Effect.fnUntraced(function* ({ file, force, node }) {
    const isStdout = file === "-"
    if (isStdout && (yield* StandardStreams).stdout.isTTY)
      return yield* failCommand("the backup would go to this terminal; name a file, or use a pipe")
    const bytes = (yield* Client).stream(TakeBackup, {}, yield* atNode(node))
    const saved = yield* save(bytes, file, force).pipe(
      // A retry starts from the first byte, and standard output cannot be rewound.
      Effect.retry({ times: 2, while: ({ _tag }) => !isStdout && _tag === "StreamBroken" }),
      Effect.catchTag("Unavailable", ({ reason }) =>
        failCommand(
          `the node cannot confirm that it has all writes (${reason}); try another --node, or use "distri recover" if the majority is lost`
        )
      )
    )
    const { json, text } = summarize(file, saved)
    yield* report(json, `saved and verified ${text}`, isStdout ? warn : print)
  })
).pipe(
  describe(
    "Saves the whole database to a file, while writes continue. Requires the cloud key, if the cloud has one. The file is not encrypted",
    "distri backup shop.backup",
    "distri backup - | gzip > shop.backup.gz"
  ),
  withClient
)

const everything = { filter: {}, matches: () => true }

const listChanges = Effect.fnUntraced(function* (flags: RestoreFlags) {
  const { at, changes, check, data, drop, filter, history, location, names, newName, window, yes } =
    flags
  if (!changes)
    return yield* failCommand(
      "--since, --until and --per are for --changes; to restore a moment, use --at"
    )
  if (
    check ||
    drop ||
    yes ||
    data.length + flags.fields.length > 0 ||
    (at ?? filter ?? newName) !== undefined
  )
    return yield* failCommand(
      "--changes only lists; it takes --since, --until, --per, --collection and --history"
    )
  yield* Changes.list(yield* BackupSource.findWithLog(location, "changes"), window, names, history)
})

export const restore = Command.make(
  "restore",
  restoreFlags,
  Effect.fnUntraced(
    function* (flags) {
      if (flags.changes || Object.values(flags.window).some((value) => value !== undefined))
        return yield* listChanges(flags)
      const { all, check, data, fields, filter, location, names, newName, ...options } = flags
      const hasMode =
        check ||
        all ||
        data.length + names.length + fields.length > 0 ||
        (filter ?? flags.at) !== undefined
      if (!hasMode && location !== "-" && (yield* Files.sizeOf(location)) === undefined)
        return yield* listBackups(location)
      const conflict = findConflict(flags)
      if (conflict !== undefined) return yield* failCommand(conflict)
      const part = filter === undefined ? undefined : yield* Filtered.parseFilter(filter)
      if (check)
        yield* noteIgnored(
          { drop: options.drop, "on-conflict": !!options.onConflict },
          "with --check"
        )
      // Before a replay, which may take long.
      yield* Effect.forEach(
        data.filter((folder) => existsSync(folder)),
        requireEmptyFolder
      )
      const { bytes: source, file, replayed, size } = yield* BackupSource.open(location, flags)
      const bytes = Progress.ofBytes(source, "verifying", size)
      if (data.length > 0) return yield* prepareFolders(data, bytes, file, replayed?.pinned)
      if (check) return yield* Effect.flatMap(verifyWithKeys(bytes, file), (it) => show(file, it))
      const opened = yield* openCollections(replayed?.path ?? file, source)
      const { collections } = opened
      const known = collections.map(({ name }) => name)
      for (const name of names)
        if (!known.includes(name)) yield* notFound("backed-up collection", name, known)
      const selected = collections.filter(({ name }) => all || names.includes(name))
      if (
        part !== undefined ||
        fields.length > 0 ||
        ((replayed ?? flags.at) !== undefined && rewindsCollections(flags))
      ) {
        if (replayed !== undefined && flags.at === undefined)
          yield* note(
            "to undo a mistake, give a moment before it with --at; --changes helps to find one"
          )
        const how = {
          ...(part ?? everything),
          ...options,
          replayed,
          keeps: options.onConflict === "keep"
        }
        if (fields.length > 0)
          return yield* Effect.provide(
            skipTriggers(Fields.restore(opened, selected[0]!, fields, how), how),
            clientLayer
          )
        return yield* Effect.provide(
          skipTriggers(Filtered.restore(opened, names, how), how),
          clientLayer
        )
      }
      yield* restoreIntoRunningCloud(
        selected.map((collection) => ({ ...collection, name: newName ?? collection.name })),
        {
          ...options,
          all,
          location,
          replayed,
          backup: newName ? { ...opened, schedules: undefined } : opened
        }
      )
    },
    Effect.scoped,
    (effect, { location }) => BackupSource.orEarlier(effect, location)
  )
).pipe(
  describe(
    "Restores a backup as a new cloud, or into a running one. To create a new cloud, stop all old nodes, run this with --data for every new node, and start them. Nodes without a data folder use DISTRI_RESTORE=FILE instead. Given only a storage location, lists its backups and restorable ranges",
    "distri restore s3://shop/production",
    "distri restore s3://shop/production --changes",
    'distri restore s3://shop/production --at "10 minutes ago" --collection orders',
    "distri restore s3://shop/production --at 14:05 --collection products --field price",
    "distri restore shop.backup --all --drop --dry-run",
    "distri restore shop.backup --data /var/lib/shop",
    "distri restore shop.backup --collection orders --on-conflict keep",
    `distri restore s3://shop/production --all --filter '{"organizationId":"o1"}'`,
    "distri restore shop.backup --collection orders --as orders-old",
    "gunzip < shop.backup.gz | distri restore - --check"
  )
)

const show = (file: string, contents: Backup.Summary) => {
  const { json, text } = summarize(file, contents)
  const list = table(contents.collections, {
    COLLECTION: ({ name }) => name,
    DOCUMENTS: ({ count }) => count
  })
  const hasFiles = contents.collections.some(({ mayHaveFiles }) => mayHaveFiles)
  const note = hasFiles ? "\nThe bytes of its files are in the storage, and were not checked." : ""
  return report(json, `verified ${text}${note}\n\n${list}`)
}

const listBackups = Effect.fnUntraced(function* (location: string) {
  const opened = yield* BackupSource.findWithHoles(location)
  yield* reportAll(
    opened.found.map(({ atMs, file, name, size }) => ({
      file,
      time: new Date(atMs).toISOString(),
      bytes: size,
      ...Archived.rangeAround(opened, name)
    })),
    {
      TIME: ({ time }) => time,
      SIZE: ({ bytes }) => formatBytes(bytes),
      BACKUP: ({ file }) => file
    }
  )
  if (opened.hasLog && !(yield* JsonFlag)) yield* print(`\n${Archived.describeRanges(opened)}`)
})

const prepareFolders = Effect.fnUntraced(function* <E, R>(
  folders: ReadonlyArray<string>,
  bytes: Stream.Stream<Uint8Array, E, R>,
  file: string,
  pinned: string | undefined
) {
  const [data = "", ...others] = folders
  yield* Effect.forEach(others, requireEmptyFolder)
  const { json, text } = summarize(file, yield* prepareFolder(data, bytes, file))
  for (const other of others)
    yield* Files.writeTo(path.join(other, backupName), false, (write) =>
      Stream.runForEach(Files.read(path.join(data, backupName)), write)
    )
  yield* report(
    { ...json, data },
    `prepared ${folders.join(", ")} with ${text}\nDo the same for every node of the new cloud${pinned === undefined ? "" : `, with ${pinned} so that all get the same state`}, then start each with its folder (DISTRI_DATA).`
  )
})

const requireEmptyFolder = Effect.fnUntraced(function* (folder: string) {
  const fs = yield* FileSystem.FileSystem
  const entries = yield* Effect.andThen(
    fs.makeDirectory(folder, { recursive: true, mode: 0o700 }),
    fs.readDirectory(folder)
  ).pipe(
    Effect.catch(({ reason }) => failCommand(`cannot use ${folder} as a folder (${reason._tag})`))
  )
  // A newly formatted volume has `lost+found`. A node that has refused to start empty leaves the rest (DP2).
  const hasData = entries.some(
    (name) => !/^(lost\+found|identity|lock|reserve-\d+\.part)$/.test(name)
  )
  const lock = Effect.provide(Effect.scoped(Disk.use((disk) => disk.lock(folder))), NodeDisk.layer)
  if (hasData || (entries.includes("lock") && (yield* Effect.isFailure(lock))))
    return yield* failCommand(
      `${folder} is not empty; stop its node and move the folder away, or name a new one`
    )
})

/** Verifies a backup, and puts it into an empty data folder. */
export const prepareFolder = Effect.fnUntraced(function* <E, R>(
  folder: string,
  bytes: Stream.Stream<Uint8Array, E, R>,
  sourceFile: string
) {
  yield* requireEmptyFolder(folder)
  const mayOverwrite = false
  return yield* Files.writeTo(path.join(folder, backupName), mayOverwrite, (write) =>
    load(Stream.tap(bytes, write), sourceFile)
  )
})

const restoreIntoRunningCloud = Effect.fnUntraced(function* (
  collections: ReadonlyArray<Backup.Collection<UserError>>,
  options: Whole.Options
) {
  const results = yield* Whole.restore(collections, options).pipe(
    Effect.catchTags({
      NotAuthorized: ({ message }) =>
        Effect.flatMap(hasClientKey, (isClient) =>
          failCommand(
            isClient
              ? "DISTRI_KEY names a client's key, to which the nodes do not open their database; set it to the cloud key, and repeat the command"
              : message
          )
        ),
      BackupError: ({ message }) => failCommand(message),
      AddAllFailed: ({ reason }) =>
        failCommand(
          `the restore is incomplete: ${reason.message}\nfix that, then repeat the command${options.drop || options.onConflict === "replace" ? "" : " with --on-conflict keep"}`
        )
    })
  )
  yield* reportAll(results, {
    COLLECTION: ({ collection }) => collection,
    ADDED: ({ added }) => added,
    REPLACED: ({ replaced }) => replaced,
    ...(options.drop ? { DELETED: ({ deleted = 0 }) => deleted } : { KEPT: ({ kept }) => kept }),
    DEFINITION: ({ created }) => (created ? "created" : "unchanged")
  })
}, Effect.provide(clientLayer))
