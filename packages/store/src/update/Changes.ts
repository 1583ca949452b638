/**
 * Arranges the changes of an update in a tree by path. The tree reveals conflicting paths, and lets the
 * update copy each shared parent object only once.
 */
import type { UpdateDocument } from "../command/Command.ts"
import type { OperationRefused } from "../command/Refusal.ts"
import { parsePath } from "../filter/Path.ts"
import * as Canonical from "../value/Canonical.ts"
import { sortedNames } from "../value/Compare.ts"
import * as Issue from "../value/Issue.ts"
import { normalizeValue } from "../value/Normal.ts"
import type { Fields, Value } from "../value/Value.ts"
import * as Work from "../Work.ts"

/** What happens to the value at one path. @category models */
export type Change =
  | { readonly _tag: "Set"; readonly value: Value }
  | { readonly _tag: "Unset" }
  | { readonly _tag: "Inc"; readonly by: number }

/** The changes below one object or array, by field name or array index. @category models */
export interface Branch {
  readonly _tag: "Branch"
  readonly below: Map<string, Branch | Change>
}

/** Validates the `set`, `unset` and `inc` of `op`, and builds their tree. @category constructors */
export const of = (op: typeof UpdateDocument.Type): Work.Work<Branch | OperationRefused> =>
  Work.reduce(listChanges(op), makeBranch(), addOrRefuse)

const addOrRefuse = (
  root: Branch | OperationRefused,
  { change, operator, path }: RequestedChange
) => {
  if (root._tag !== "Branch") return root
  Work.spend(pathCost * path.length)
  const issue = change._tag === "Issue" ? change : add(root, path, change)
  return issue === undefined ? root : toRefusal(operator, path, issue)
}

/** The cost (see `Work.ts`) per character of a path. At worst, every second character creates a branch. */
const pathCost = 16

interface RequestedChange {
  readonly operator: "set" | "unset" | "inc"
  readonly path: string
  readonly change: Change | Issue.Issue
}

/** Lists the requested changes. Sorts the paths, because key order must not affect the result. */
const listChanges = ({ inc = none, set = none, unset = [] }: typeof UpdateDocument.Type) => {
  const all: Array<RequestedChange> = []
  for (const path of sortedNames(set))
    if (set[path] !== undefined) all.push({ operator: "set", path, change: setTo(set[path]) })
  for (const path of unset) all.push({ operator: "unset", path, change: { _tag: "Unset" } })
  for (const path of sortedNames(inc))
    if (inc[path] !== undefined) all.push({ operator: "inc", path, change: incBy(inc[path]) })
  return all
}

const none: Fields = {}

const setTo = (value: Value): Change | Issue.Issue => {
  const measured = Canonical.measure(value)
  return measured._tag === "Issue" ? measured : { _tag: "Set", value: normalizeValue(value) }
}

const incBy = (by: Value): Change | Issue.Issue =>
  typeof by === "number" && Number.isFinite(by)
    ? { _tag: "Inc", by }
    : Issue.make("a value that is not a finite number")

const makeBranch = (): Branch => ({ _tag: "Branch", below: new Map() })

const add = (root: Branch, text: string, change: Change): Issue.Issue | undefined => {
  const path = parsePath(text)
  if (path._tag === "Issue") return Issue.make(path.issue)
  const { segments } = path
  if (segments[0]!.name === "_id") return Issue.make("the _id of a document never changes")
  let at = root
  for (let depth = 0; depth < segments.length - 1; depth += 1) {
    const { name } = segments[depth]!
    const below = at.below.get(name) ?? makeBranch()
    if (below._tag !== "Branch") return conflict
    at.below.set(name, below)
    at = below
  }
  const last = segments.at(-1)!.name
  if (at.below.has(last)) return conflict
  at.below.set(last, change)
  return
}

const conflict = Issue.make("another change of this update is at this path, above it or below it")

const toRefusal = (operator: string, path: string, { issue, path: inside }: Issue.Issue) => {
  const place = Issue.inField(Issue.inField(Issue.make(issue, inside), path), operator)
  return { _tag: "InvalidCommand", path: place.path, issue } as const
}
