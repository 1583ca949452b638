/**
 * Arranges the changes of an update in a tree by path. The tree reveals conflicting paths, and lets the
 * update copy each shared parent object only once.
 */
import { operatorNames, type Operators } from "../command/Command.ts"
import type { OperationRefused } from "../command/Refusal.ts"
import { parsePath, type Path } from "../filter/Path.ts"
import { sortedNames } from "../value/Compare.ts"
import * as Issue from "../value/Issue.ts"
import type { Value } from "../value/Value.ts"
import * as Work from "../Work.ts"
import { addToSet, pop, pull, push } from "./arrayOperators.ts"
import {
  type Compute,
  copyFrom,
  currentDate,
  max,
  min,
  mul,
  setOnInsert,
  withStorable
} from "./operators.ts"

/** What happens to the value at one path. @category models */
export type Change =
  | { readonly _tag: "Set"; readonly value: Value }
  | { readonly _tag: "Unset" }
  | { readonly _tag: "Inc"; readonly by: number }
  | { readonly _tag: "Compute"; readonly compute: Compute }

/** The changes below one object or array, by field name or array index. @category models */
export interface Branch {
  readonly _tag: "Branch"
  readonly children: Map<string, Branch | Change>
  /** Whether all changes below are `Unset`, so that the branch has no effect on a missing value. */
  isUnsetOnly?: boolean
}

/** The changes of a document. @category models */
export interface Root extends Branch {
  /** The `Compute` changes of the whole tree. They may pause, so `Update.ts` runs them before the others. */
  readonly computed: Array<{ readonly path: Path; readonly compute: Compute }>
}

/** Validates the operators of an update, and builds their tree. @category constructors */
export const of = (update: Operators): Work.Work<Root | OperationRefused> =>
  Work.reduce(
    listChanges(update),
    { _tag: "Branch", children: new Map(), computed: [] },
    addOrRefuse
  )

/** The paths that an update changes. @category getters */
export const pathsOf = (update: Operators): ReadonlyArray<string> =>
  listChanges(update).map(({ path }) => path)

const addOrRefuse = (
  root: Root | OperationRefused,
  { operand, operator, path }: RequestedChange
) => {
  if (root._tag !== "Branch") return root
  Work.spend(costPerPathChar * path.length)
  const change = parseChange(operator, operand)
  const issue = change._tag === "Issue" ? change : add(root, path, change)
  return issue === undefined ? root : toRefusal(operator, path, issue)
}

/** In the units of `Work.ts`. At worst, every second character creates a branch. */
const costPerPathChar = 16

interface RequestedChange {
  readonly operator: keyof Operators
  readonly path: string
  /** Undefined if the field is removed. If `path` is the new path of a rename, this is the old path. */
  readonly operand?: Value
}

/** Lists the requested changes. Sorts the paths, because key order must not affect the result. */
const listChanges = (update: Operators) => {
  const all: Array<RequestedChange> = []
  for (const operator of operatorNames) {
    if (operator === "unset") {
      for (const path of update.unset ?? []) all.push({ operator, path })
      continue
    }
    const operands = update[operator]
    if (operands === undefined) continue
    for (const path of sortedNames(operands)) {
      const operand = operands[path]
      // A rename removes the old path, and copies from it to the new one.
      if (operator === "rename" && typeof operand === "string")
        all.push({ operator, path }, { operator, path: operand, operand: path })
      else if (operand !== undefined) all.push({ operator, path, operand })
    }
  }
  return all
}

/** If the rename is valid, `listChanges` has replaced its operand, the new path, with the old path. */
const rename = (operand: Value) =>
  typeof operand === "string" ? copyFrom(operand) : Issue.make("expected the new path of the field")

const computeOperators = {
  mul,
  min,
  max,
  rename,
  currentDate,
  setOnInsert,
  push,
  addToSet,
  pull,
  pop
}

const parseChange = (
  operator: keyof Operators,
  operand: Value | undefined
): Change | Issue.Issue => {
  if (operator === "unset" || operand === undefined) return { _tag: "Unset" }
  if (operator === "set") return withStorable<Change>(operand, (value) => ({ _tag: "Set", value }))
  if (operator === "inc") return incBy(operand)
  const compute = computeOperators[operator](operand)
  return typeof compute === "function" ? { _tag: "Compute", compute } : compute
}

const incBy = (by: Value): Change | Issue.Issue =>
  typeof by === "number" && Number.isFinite(by)
    ? { _tag: "Inc", by }
    : Issue.make("a value that is not a finite number")

const makeBranch = (): Branch => ({ _tag: "Branch", children: new Map(), isUnsetOnly: true })

const add = (root: Root, pathText: string, change: Change): Issue.Issue | undefined => {
  const path = parsePath(pathText)
  if (path._tag === "Issue") return Issue.make(path.issue)
  const { segments } = path
  if (segments[0]!.name === "_id") return Issue.make("the _id of a document never changes")
  let branch: Branch = root
  for (let depth = 0; depth < segments.length - 1; depth += 1) {
    const { name } = segments[depth]!
    const child = branch.children.get(name) ?? makeBranch()
    if (child._tag !== "Branch") return conflict
    if (change._tag !== "Unset") child.isUnsetOnly = false
    branch.children.set(name, child)
    branch = child
  }
  const last = segments.at(-1)!.name
  if (branch.children.has(last)) return conflict
  branch.children.set(last, change)
  if (change._tag === "Compute") root.computed.push({ path, compute: change.compute })
  return
}

const conflict = Issue.make("another change of this update is at this path, above it or below it")

/** The refusal's path is the operator, then the changed path, then the place in the operand. */
const toRefusal = (operator: string, path: string, { issue, path: pathInOperand }: Issue.Issue) => {
  const located = Issue.inField(Issue.inField(Issue.make(issue, pathInOperand), path), operator)
  return { _tag: "InvalidCommand", path: located.path, issue } as const
}
