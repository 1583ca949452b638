/**
 * The data of `distri dev`, which follows the number of nodes (DA22).
 *
 * A cloud of N nodes lives in the folder `N-nodes`, and the file `current` names the one that ran last. Fewer nodes
 * might be no quorum of its voters, so another number starts as a new cloud, from a backup of that folder. Nothing
 * is deleted: folders move to `earlier`. After a crash at any step, `current` names a whole folder.
 */
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import { randomBytes } from "node:crypto"
import * as fs from "node:fs"
import { basename, join } from "node:path"
import { Backup } from "@distri/core"
import { backupName } from "@distri/log/storage/DiskStorage"
import * as Ownership from "@distri/features/backup/pure/Ownership"
import { EmptyFolder } from "@distri/features/backup/BackupError"
import { failCommand, UserError } from "../terminal/Program.ts"

/** What release 0.2.0 used without `--nodes`. It wrote no `current`, and had a database for each number. */
const formerDefault = "3-nodes"

const write = <A>(change: () => A) =>
  Effect.try({
    try: change,
    catch: (error) =>
      new UserError({ issue: `cannot write the data folder: ${(error as Error).message}` })
  })

/** Returns the folder for `count` nodes, and the salt of the program's secret. `isChosen`: the user has named `count`. */
export const prepareDataFolder = Effect.fnUntraced(function* (
  root: string,
  { count, isChosen }: { readonly count: number; readonly isChosen: boolean },
  log: (text: string) => void
) {
  const data = join(root, `${count}-nodes`)
  const source = yield* write(() => findLatest(root, basename(data), isChosen))
  const isMoving = source !== undefined && source !== data
  if (isMoving) {
    const draft = yield* Effect.scoped(makeDraft(root, source, count))
    if (fs.existsSync(data))
      log(`${data} had another database, which is now in ${yield* setAside(root, data)}`)
    yield* write(() => fs.renameSync(draft, data))
  }
  const prepared = yield* write(() => {
    const file = join(data, "salt")
    fs.mkdirSync(data, { recursive: true })
    fs.writeFileSync(join(data, ".gitignore"), "*\n")
    if (!fs.existsSync(file))
      fs.writeFileSync(file, randomBytes(32).toString("hex"), { mode: 0o600 })
    // The folder may be one that has the user's files too.
    if (!fs.existsSync(join(root, ".gitignore")))
      fs.writeFileSync(join(root, ".gitignore"), "/.gitignore\n/current\n")
    fs.writeFileSync(join(data, "current"), basename(data))
    fs.renameSync(join(data, "current"), join(root, "current"))
    // Release 0.1.0 kept the secret itself here, and the program's data may depend on it.
    const former = join(data, "secret")
    const kept = fs.existsSync(former) && fs.readFileSync(former, "utf8")
    return { data, kept, salt: fs.readFileSync(file, "utf8") }
  })
  if (isMoving)
    log(
      `the data has moved to ${data}; you may delete its copy in ${yield* setAside(root, source)}`
    )
  return prepared
})

const findLatest = (root: string, wanted: string, isChosen: boolean) => {
  const names = fs.existsSync(root) ? fs.readdirSync(root) : []
  const current = names.includes("current") && fs.readFileSync(join(root, "current"), "utf8").trim()
  const preferred = [current, isChosen && wanted, formerDefault, wanted]
  const clouds = names.filter((name) => /^\d+-nodes$/.test(name))
  const found = preferred.find((name) => name && clouds.includes(name)) || clouds[0]
  return found && join(root, found)
}

const setAside = Effect.fnUntraced(function* (root: string, folder: string) {
  const time = DateTime.formatIso(yield* DateTime.now).replaceAll(/[:.]/g, "-")
  const place = join(root, "earlier", `${time}-${basename(folder)}`)
  yield* write(() => {
    fs.mkdirSync(join(root, "earlier"), { recursive: true })
    fs.renameSync(folder, place)
  })
  return place
})

const isNode = (name: string) => /^node-\d+$/.test(name)

/** Makes a folder from which `count` nodes start with the data of `source`. */
const makeDraft = Effect.fnUntraced(function* (root: string, source: string, count: number) {
  const names = yield* write(() => fs.readdirSync(source))
  const backup = yield* readNewest(names.filter(isNode).map((name) => join(source, name))).pipe(
    Effect.catch(({ message }) =>
      failCommand(
        `cannot move the data of ${source}: ${message}\nstop any other distri dev; or continue with --nodes ${Number.parseInt(basename(source), 10)}; or delete ${root} to start empty`
      )
    )
  )
  return yield* write(() => {
    const draft = join(root, "moving")
    fs.rmSync(draft, { recursive: true, force: true })
    // Without its owner, who is gone for good, the storage belongs to the new cloud at once.
    const skipped = [...names.filter(isNode), join("storage", Ownership.key)]
    const filter = (path: string) => !skipped.some((name) => path === join(source, name))
    fs.cpSync(source, draft, { recursive: true, preserveTimestamps: true, filter })
    if (backup === undefined) return draft
    for (let number = 1; number <= count; number++) {
      fs.mkdirSync(join(draft, `node-${number}`), { mode: 0o700 })
      fs.writeFileSync(join(draft, `node-${number}`, backupName), backup, { flush: true })
    }
    return draft
  })
})

/** A backup of the folder with the most up-to-date log, as in Raft. Undefined if there is no data. */
const readNewest = Effect.fnUntraced(function* (folders: ReadonlyArray<string>) {
  const results = yield* Effect.forEach(folders, (folder) =>
    Effect.result(Backup.openFolder(folder))
  )
  const opened = results.filter(Result.isSuccess).map(({ success }) => success)
  const failures = results.filter(Result.isFailure).map(({ failure }) => failure)
  // Any one of them may be the only one with the last writes.
  const unreadable = failures.find((failure) => !(failure instanceof EmptyFolder))
  if (unreadable) return yield* Effect.fail(unreadable)
  const [newest] = opened.toSorted((a, b) => b.term - a.term || b.version - a.version)
  if (newest === undefined) {
    // The cloud has not started since it was restored or moved.
    const file = folders.map((folder) => join(folder, backupName)).find(fs.existsSync)
    return file === undefined ? undefined : yield* write(() => fs.readFileSync(file))
  }
  // Version 1 is a cloud's initial, empty snapshot.
  if (newest.version <= 1) return undefined
  return Buffer.concat(yield* Stream.runCollect((yield* newest.backup).bytes))
})
