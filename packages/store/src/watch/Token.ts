/**
 * Encodes a watch position as a resume token: a string that a consumer can store and use on any node.
 *
 * The format is `w1.<uid>.<index>.<op>.<collection>.<log>`, with numbers in base 36. The watch resumes at
 * change number `op` of log entry `index`. The other parts identify the collection and the log, so that a
 * token from another collection or log can be rejected. Consumers store tokens, so this is a stored format.
 */
import { start as beforeFirstEntry, type LogIndex } from "../value/LogIndex.ts"
import { isName } from "../value/Text.ts"
import type { WatchPosition } from "./WatchPosition.ts"

/** @category models */
export interface Token {
  /** The id of the log. */
  readonly log: string
  readonly collection: string
  /** The collection's unique id: the log index at which it was created. A recreated one has a new id. */
  readonly uid: LogIndex
  /** The position at which the watch resumes. */
  readonly place: WatchPosition
}

/** @category encoding */
export const encode = ({ collection, log, place, uid }: Token): string =>
  `${formatPrefix}.${toBase36(uid)}.${toBase36(place.index)}.${toBase36(place.op)}.${collection}.${log}`

/** Returns undefined unless `text` is exactly what `encode` produces for some token. @category decoding */
export const decode = (text: string): Token | undefined => {
  if (text.length > tokenLengthMax) return undefined
  const parts = text.split(".")
  const [prefix, uidText, indexText, opText, collection] = parts
  // The log's id may contain dots.
  const log = parts.slice(5).join(".")
  if (prefix !== formatPrefix || !isName(collection) || log === "" || !log.isWellFormed())
    return undefined
  const [uid, index, op] = [parseBase36(uidText), parseBase36(indexText), parseBase36(opText)]
  if (uid === undefined || index === undefined || op === undefined) return undefined
  // A log entry creates the collection, so `uid` is an entry's index, and a position cannot precede it.
  if (uid === beforeFirstEntry || index < uid) return undefined
  return {
    log,
    collection,
    uid: uid as LogIndex,
    place: { index: index as LogIndex, op }
  }
}

const formatPrefix = "w1"
const tokenLengthMax = 1024

const toBase36 = (number: number) => number.toString(36)

/** Parses a base-36 number, and accepts only its canonical spelling. */
const parseBase36 = (text: string | undefined): number | undefined => {
  if (text === undefined) return undefined
  const number = Number.parseInt(text, 36)
  return Number.isSafeInteger(number) && number >= 0 && toBase36(number) === text
    ? number
    : undefined
}
