/**
 * Estimates the bytes of heap that the database takes.
 *
 * The size of a document's text says little about that: a long string takes its length, a list of empty
 * objects twenty times as much. The figures here are those of V8 with 64-bit pointers. They are no part of
 * the digest or of snapshots, and `apply` decides nothing by them, so a release may change them.
 */
import { isDate } from "../value/Compare.ts"
import type { Document, Fields, Value } from "../value/Value.ts"
import type { Collection, State } from "./State.ts"

const slot = 8

/** With its `Stored` and its place in a tree. @category getters */
export const ofDocument = (document: Document): number => 128 + ofFields(document)

/** With its indexes. @category getters */
export const ofCollection = ({ footprint, indexes }: Collection): number =>
  indexes.reduce((sum, { bytes, entries }) => sum + bytes + 72 * entries.size, footprint)

/** Of what makes commands take effect once: keys, sessions and their results. @category getters */
export const ofResults = ({ keys, resultBytes, sessions }: State): number =>
  400 * (keys.size + sessions.size) + resultBytes

const ofValue = (value: Value): number => {
  if (typeof value === "string") return ofText(value)
  if (typeof value === "number") return (value | 0) === value ? 0 : 16
  if (typeof value !== "object" || value === null) return 0
  if (Array.isArray(value)) return ofList(value)
  if (value instanceof Uint8Array) return 200 + value.length
  return isDate(value) ? 112 : ofFields(value as Fields)
}

/** If one character is outside Latin-1, all take two bytes. */
const ofText = (text: string) => {
  let bits = 0
  for (let at = 0; at < text.length; at += 1) bits |= text.charCodeAt(at)
  return 20 + (bits > 0xff ? 2 : 1) * text.length
}

/** A list of nothing but numbers holds them in its slots. */
const ofList = (items: ReadonlyArray<Value>) => {
  let sum = 48 + slot * items.length
  if (items.some((item) => typeof item !== "number")) for (const item of items) sum += ofValue(item)
  return sum
}

/** Objects share names and layout, except those that serve as tables: by ids, by days, or of many words. */
const ofFields = (fields: Fields) => {
  const names = Object.keys(fields)
  let sum = 24 + slot * Math.max(4, names.length)
  let last = 0
  for (const name of names) {
    sum += ofValue(fields[name]!)
    if (names.length < 128 && !isLikeData(name)) continue
    sum += 80 + ofText(name)
    // Names that are numbers come in order, and are places in a list while the gaps are small.
    const gap = Number(name) - last
    if (!Number.isInteger(gap) || gap < 0 || gap >= 1024) continue
    sum += 1.5 * slot * gap
    last += gap
  }
  return sum
}

/** Whether a field name looks like an id or a date, and not like an identifier of a program. */
const isLikeData = (name: string): boolean => {
  if (name.length >= 32) return true
  let digits = 0
  for (let at = 0; at < name.length; at += 1) {
    const lowerCase = name.charCodeAt(at) | 0x20
    if (lowerCase >= 0x61 && lowerCase <= 0x7a) continue
    const char = name[at]!
    if (char === "_" || char === "$") continue
    if (char < "0" || char > "9" || at === 0 || ++digits > 1) return true
  }
  return false
}
