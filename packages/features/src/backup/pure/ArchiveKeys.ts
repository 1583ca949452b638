/**
 * Names the objects of the log archive. The names are a stored format:
 *
 * ```
 * log/CHAIN.HOUR.hour            empty; written before the first segment of that hour, and deleted after the last
 * log/CHAIN.BACKUP.KIND          empty; links a backup to the chain during which it was taken
 * log/CHAIN.end.abandoned        empty; the cloud went on from an earlier state than the chains up to this one have
 * log/CHAIN/HOUR/FROM-TO-….log   the entries after FROM, up to TO; or `.idle`, which skips them
 * ```
 *
 * A *chain* is an unbroken piece of one history. A segment lies in the hour of log time in which it ends. So one
 * listing of `log` describes the archive, and one more finds the end of a chain (CB8).
 */
import type { StoredObject } from "@distri/database/protocol/storage/Storage"
import type { Position } from "./StoredBackups.ts"

export const folder = "log"

/** A state of the database, which its digest identifies. */
export interface Mark extends Position {
  readonly digest: string
}

/** Lets the next leader check that its own log continues a segment. */
export interface End extends Mark {
  /** `Housekeeping.contentOf` the state. */
  readonly content: string
  /** The CRC-32C of the last command, or 0 if that is unknown. */
  readonly checksum: number
}

export interface Segment extends StoredObject {
  readonly kind: "log" | "idle"
  /** The `to` of another segment. The first segment of a chain is empty, and has its own. */
  readonly from: Mark
  readonly to: End
}

export interface Link {
  readonly key: string
  readonly backup: string
  /** Only a `scheduled` backup counts towards `keep`. `heir`: its cloud did not own the storage yet. */
  readonly kind: "scheduled" | "extra" | "heir"
}

export interface Chain {
  readonly name: string
  /** One more than any in the storage when it began. */
  readonly number: number
  readonly cloud: string
  readonly start: Position
  /** Of its oldest object, by the clock of the storage. */
  readonly createdMs: number
  /** Ascending. */
  readonly hours: ReadonlyArray<number>
  readonly links: ReadonlyArray<Link>
  /** It has the marker `abandoned`. */
  readonly endsEra?: boolean
}

export const hourOf = (timeMs: number) => Math.floor(timeMs / 3_600_000)

export const chainName = (number: number, cloud: string, { index, time }: Position) =>
  `${number}-${cloud}-${index}-${time}`

export const hourKey = (chain: string, hour: number) => `${folder}/${chain}.${hour}.hour`

export const hourFolder = (chain: string, hour: number) => `${folder}/${chain}/${hour}`

/** The `hourKey` that belongs to an `hourFolder`. */
export const hourKeyOf = (path: string) => {
  const [, chain, hour] = /^log\/([^/]+)\/(\d+)$/.exec(path) ?? []
  return chain === undefined ? undefined : hourKey(chain, Number(hour))
}

export const linkKey = (chain: string, backup: string, kind: Link["kind"]) =>
  `${folder}/${chain}.${backup}.${kind}`

export const abandonedKey = (chain: string) => `${folder}/${chain}.end.abandoned`

export const idOf = ({ digest, index, time }: Mark) => `${index}-${time}-${digest}`

export const segmentKey = (chain: string, kind: Segment["kind"], from: Mark, to: End) =>
  `${hourFolder(chain, hourOf(to.time))}/${idOf(from)}-${idOf(to)}-${to.content}-${to.checksum}.${kind}`

const segmentPattern = /\/(\d+)-([\d.]+)-(\w+)-(\d+)-([\d.]+)-(\w+)-(\w+)-(\d+)\.(log|idle)$/

/** In the order of their ends. Objects with other names are not ours. */
export const segmentsAmong = (objects: ReadonlyArray<StoredObject>): ReadonlyArray<Segment> =>
  objects
    .flatMap((object) => {
      const parts = segmentPattern.exec(object.key)
      if (parts === null) return []
      const markAt = (at: number) => ({
        index: Number(parts[at]),
        time: Number(parts[at + 1]),
        digest: parts[at + 2]!
      })
      const to = { ...markAt(4), content: parts[7]!, checksum: Number(parts[8]) }
      return { ...object, kind: parts[9] as Segment["kind"], from: markAt(1), to }
    })
    .toSorted(
      (a, b) => a.to.time - b.to.time || a.to.index - b.to.index || a.from.index - b.from.index
    )

const markerPattern =
  /^log\/((\d+)-(\w+)-(\d+)-([\d.]+))\.([\w-]+)\.(hour|scheduled|extra|heir|abandoned)$/

/** From a listing of `folder`. */
export const chainsAmong = (objects: ReadonlyArray<StoredObject>): ReadonlyArray<Chain> => {
  const chains = new Map<string, Chain & { hours: Array<number>; links: Array<Link> }>()
  for (const { key, modifiedMs } of objects.toSorted((a, b) => a.modifiedMs - b.modifiedMs)) {
    const [, name, number, cloud, index, time, subject, kind] = markerPattern.exec(key) ?? []
    if (name === undefined) continue
    const start = { index: Number(index), time: Number(time) }
    const chain = chains.get(name) ?? {
      name,
      number: Number(number),
      cloud: cloud!,
      start,
      createdMs: modifiedMs,
      hours: [],
      links: []
    }
    chains.set(name, chain)
    if (kind === "hour") chain.hours.push(Number(subject))
    else if (kind === "abandoned") chains.set(name, { ...chain, endsEra: true })
    else chain.links.push({ key, backup: subject!, kind: kind as Link["kind"] })
  }
  for (const { hours } of chains.values()) hours.sort((a, b) => a - b)
  return [...chains.values()]
}
