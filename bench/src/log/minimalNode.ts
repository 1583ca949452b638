/**
 * One node of the baseline in `minimal.ts`, a child process with `[--follower PORT ...] [--data FOLDER]`.
 * The node that is given followers is the leader. Without `--data`, a node writes nothing to disk.
 *
 * A log entry is a line with a JSON array of documents. Once two of the three nodes have stored it, the
 * leader applies it and replies. A follower replies with the total number of entries that it has stored.
 */
import * as fs from "node:fs"
import type { Socket } from "node:net"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { dial, listen, onLines } from "../tcp.ts"

const { values: flags } = parseArgs({
  options: { follower: { type: "string", multiple: true, default: [] }, data: { type: "string" } }
})

const fileBytes = 64 * 1024 * 1024
const pageBytes = 4096

/** Preallocates the file, so that a sync does not have to write its size. */
const openLogFile = (path: string): number => {
  fs.writeFileSync(path, Buffer.alloc(fileBytes), { flush: true })
  return fs.openSync(path, fs.constants.O_WRONLY | fs.constants.O_DSYNC)
}
const fd = flags.data === undefined ? undefined : openLogFile(join(flags.data, "log"))

/** Returns a function that stores entries with group commit. A full file is overwritten from its start. */
const makeAppend = (onStored: (storedCount: number) => void) => {
  const queue: Array<string> = []
  let storedCount = 0
  let offset = 0
  const writeQueued = () => {
    const batchSize = queue.length
    const finish = () => {
      queue.splice(0, batchSize)
      onStored((storedCount += batchSize))
      if (queue.length > 0) writeQueued()
    }
    if (fd === undefined) return finish()
    fs.write(fd, queue.join("\n"), offset, (error, bytes) => {
      if (error !== null) throw error
      offset = (offset + Math.ceil(bytes / pageBytes) * pageBytes) % fileBytes
      finish()
    })
  }
  return (entries: ReadonlyArray<string>) => {
    // Entries stay queued until they are stored.
    const isWriting = queue.length > 0
    queue.push(...entries)
    if (!isWriting) writeQueued()
  }
}

const documents = new Map<string, unknown>()
const apply = (entry: string) => {
  for (const document of JSON.parse(entry)) documents.set(document._id, document)
}

const follow = (leader: Socket) => {
  const append = makeAppend((count) => leader.write(`${count}\n`))
  onLines(leader, (entries) => {
    append(entries)
    entries.forEach(apply)
  })
}

const followers = await Promise.all(flags.follower.map((port) => dial(Number(port))))

const lead = (client: Socket) => {
  const uncommitted: Array<string> = []
  const storedCountByNode = [0, 0, 0]
  let committedCount = 0
  const onStored = (node: number, count: number) => {
    storedCountByNode[node] = count
    const storedByMajority = storedCountByNode.toSorted((a, b) => a - b)[1]!
    for (; committedCount < storedByMajority; committedCount += 1) {
      apply(uncommitted.shift()!)
      client.write(`${documents.size}\n`)
    }
  }
  const append = makeAppend((count) => onStored(0, count))
  for (const [at, follower] of followers.entries())
    onLines(follower, (counts) => onStored(at + 1, Number(counts.at(-1))))
  onLines(client, (entries) => {
    uncommitted.push(...entries)
    for (const follower of followers) follower.write(`${entries.join("\n")}\n`)
    append(entries)
  })
}

process.once("disconnect", () => process.exit())
const ownPort = await listen(followers.length > 0 ? lead : follow)
process.send!(ownPort)
