/** Recognizes by their names the flags that keep a document out of pages and jobs (SIM80, SIM84). */
import type * as Schema from "effect/Schema"
import type { Random } from "../random/Random.ts"
import * as Json from "./json.ts"
import { nameOf } from "./Memory.ts"
import { mapLeaves } from "./script/Script.ts"

const hides =
  /paused|disabled|inactive|archived|draft|hidden|deleted|trashed|private|muted|suspended|unlisted|unpublished|invisible/i
const shows = /public|published|enabled|active|visible|listed|shared/i

/** `ratio`: the chance that all flags are set so. Random flags would rarely agree, as in "public and not paused". */
export const withActiveFlags = (
  schema: Schema.Top,
  drawn: unknown,
  random: Random,
  ratio: number
): unknown => {
  if (!random.chance(ratio)) return drawn
  const active = mapLeaves(drawn, (leaf, path) => {
    if (typeof leaf !== "boolean") return leaf
    return hides.test(nameOf(path)) ? false : shows.test(nameOf(path)) || leaf
  })
  return Json.countIssues(schema, active) > Json.countIssues(schema, drawn) ? drawn : active
}

const meansPrivate = /private|draft|hidden|unlisted|unpublished|invisible/i
const meansPublic = /public|published|visible|listed/i

/** The flag by which a document says that it is not public, as in `isPublished: false`. */
export const privateFlagOf = (document: object): string | undefined => {
  const [name, value] =
    Object.entries(document).find(([name, value]) =>
      meansPrivate.test(name) ? value === true : value === false && meansPublic.test(name)
    ) ?? []
  return name && `${name}: ${value}`
}

export const withPrivateFlags = (drawn: unknown): unknown =>
  mapLeaves(drawn, (leaf, path) => {
    if (typeof leaf !== "boolean") return leaf
    return meansPrivate.test(nameOf(path)) || (leaf && !meansPublic.test(nameOf(path)))
  })
