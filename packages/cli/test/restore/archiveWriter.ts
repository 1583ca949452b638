/** Writes one chain of a log archive into a folder, with log times that the test chooses. */
import { apply } from "@distri/store/apply/apply"
import type { Command, Operation } from "@distri/store/command/Command"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import * as Snapshot from "@distri/store/snapshot/Snapshot"
import { digest } from "@distri/store/state/Digest"
import type { State } from "@distri/store/state/State"
import { type LogTime, next } from "@distri/store/value/LogIndex"
import { mkdirSync, writeFileSync } from "node:fs"
import { dirname } from "node:path"
import type { LogEntry } from "../../../log/src/protocol/ReplicatedLog.ts"
import * as Keys from "../../../features/src/backup/pure/ArchiveKeys.ts"
import * as Housekeeping from "../../../features/src/backup/pure/Housekeeping.ts"
import * as LogSegment from "../../../features/src/backup/pure/LogSegment.ts"
import * as StoredBackups from "../../../features/src/backup/pure/StoredBackups.ts"
import { segmentTools } from "../../../features/src/backup/segmentTools.ts"

export const timeOf = (clock: string) => `2020-01-01T${clock}Z`

const markOf = (state: State) => ({ index: state.index, time: state.time, digest: digest(state) })

const snapshotOf = (state: State) =>
  Snapshot.encode(state, { cluster: "shop", term: 0, members: [] }, segmentTools.makeHash)

export const archiveWriter = (folder: string, cloud: string, number: number, start: State) => {
  const chain = Keys.chainName(number, cloud, start)
  const entries: Array<LogEntry> = []
  const states = new Map<number, State>()
  let [state, shipped] = [start, markOf(start)]
  const put = (key: string, chunks: Iterable<Uint8Array> = []) => {
    const file = `${folder}/${key}`
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, Buffer.concat([...chunks]))
    return file
  }
  put("marks/cloud")
  return {
    states,
    write: (clock: string, operation?: Operation, language = 1) => {
      const command: Command | undefined = operation && {
        language,
        sender: { _tag: "System" },
        operation
      }
      const position = { index: next(state.index), time: Date.parse(timeOf(clock)) as LogTime }
      const data = command ? CommandCodec.encode(command) : new Uint8Array()
      entries.push({ ...position, kind: command ? "command" : "internal", data } as LogEntry)
      state = apply(state, { ...position, command }).state
      states.set(state.index, state)
    },
    /** Returns the file, as does `backUp`. */
    ship: (kind: "log" | "idle" = "log", wrong: { readonly digest?: string } = {}) => {
      const to = { ...markOf(state), content: Housekeeping.contentOf(state), checksum: 0, ...wrong }
      const key = Keys.segmentKey(chain, kind, shipped, to)
      const block = LogSegment.blockOf(entries.splice(0))
      shipped = to
      put(Keys.hourKey(chain, Keys.hourOf(to.time)))
      const blocks = kind === "log" ? [block] : snapshotOf(Housekeeping.of(state))
      return put(key, LogSegment.encode(key, blocks, segmentTools))
    },
    backUp: () => {
      const name = StoredBackups.nameOf(new Date(state.time).toISOString(), cloud)
      put(Keys.linkKey(chain, name, "scheduled"))
      put(StoredBackups.keysOf(name).verified)
      return put(StoredBackups.keysOf(name).bytes, snapshotOf(state))
    }
  }
}
