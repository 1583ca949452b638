/** Tells in which ways an update depends on the values that a document has before it. */
import { operatorNames, type Operators } from "@distri/store/command/Command"
import * as Language from "@distri/store/command/Language"
import { own } from "@distri/store/filter/Path"
import { updateInSteps } from "@distri/store/update/Update"
import { isObject } from "@distri/store/value/Compare"
import type { Document, Fields, Value } from "@distri/store/value/Value"
import * as Work from "@distri/store/Work"

const readsOldValue = {
  set: false,
  unset: false,
  currentDate: false,
  setOnInsert: false,
  inc: true,
  mul: true,
  min: true,
  max: true,
  rename: true,
  push: true,
  addToSet: true,
  pull: true,
  pop: true
} satisfies Record<keyof Operators, boolean>

/** The paths whose old values decide the result. A write inside an object keeps the rest of that object. */
export const pathsReadBy = (update: Operators): Array<string> => [
  ...operatorNames.flatMap((name) => {
    const paths = name === "unset" ? (update.unset ?? []) : Object.keys(update[name] ?? {})
    return readsOldValue[name] ? paths : paths.flatMap(parentOf)
  }),
  ...Object.values(update.rename ?? {}).flatMap((target) => parentOf(String(target)))
]

const parentOf = (path: string) => (path.includes(".") ? path.slice(0, path.lastIndexOf(".")) : [])

/** False also for a path that leads through a list. */
export const hasPath = (document: Fields, path: string): boolean =>
  path
    .split(".")
    .reduce<Value | undefined>(
      (value, name) => (isObject(value) ? own(value, name) : undefined),
      document
    ) !== undefined

/** The updated document, or undefined if the store would refuse the update. */
export const tryUpdate = (
  document: Document,
  update: Operators,
  { isInsert = false, nowMs = 0 } = {}
): Document | undefined => {
  const environment = { nowMs, isInsert, language: Language.latest }
  const result = Work.finish(updateInSteps(document, update, environment))
  return result._tag === "Updated" ? result.document : undefined
}
