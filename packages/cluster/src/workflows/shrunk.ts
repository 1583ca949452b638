/**
 * The stored form of a run that has shrunk to its result (WF50). It stays in the place of the run, so its key is still
 * taken. Its state ends with `~`, so that the indexes keep it apart from the runs that are whole.
 */
import type { Fields } from "@distri/store/value/Value"
import { hashIn } from "../storage/usedKeys.ts"
import type { Run } from "./store.ts"

export const endStates = ["completed", "cancelled", "failed"] as const
export type EndState = (typeof endStates)[number]

type Shrunk = Pick<Run, "_id" | "workflow" | "id" | "at" | "startedAt"> &
  Partial<Pick<Run, "hash" | "parents" | "result" | "cause" | "isDefect">> & {
    readonly state: `${EndState}~`
    /** Only its presence counts. */
    readonly ended: 0
    /** In place of `result`: the JSON of a success. */
    readonly value?: string
  }

const [beforeValue, afterValue] = ['{"_tag":"Complete","exit":{"_tag":"Success","value":', "}}"]

const shrunkState = (state: EndState) => `${state}~` as const
export const wholeState = (state: string) => state.replace("~", "") as Run["state"]
/** The values of the field `state` that mean `state`. */
export const storedStatesOf = (state: Run["state"]): ReadonlyArray<string> =>
  isEndState(state) ? [state, shrunkState(state)] : [state]

const isEndState = (state: string): state is EndState => endStates.includes(state as EndState)

/** A run that has not ended, and that an operator deletes, counts as cancelled until it is gone. */
export const shrink = (run: Run): Shrunk => {
  const { _id, at, cause, id, isDefect, parents, result, startedAt, state, workflow } = run
  const isPlain = result?.startsWith(beforeValue) === true && result.endsWith(afterValue)
  const hash = hashIn(run)
  return {
    _id,
    workflow,
    id,
    state: shrunkState(isEndState(state) ? state : "cancelled"),
    at,
    startedAt,
    ended: 0,
    ...(hash !== undefined && { hash }),
    ...(parents.length > 0 && { parents }),
    ...(isPlain && { value: result.slice(beforeValue.length, -afterValue.length) }),
    ...(!isPlain && result !== undefined && { result }),
    ...(cause !== undefined && { cause }),
    ...(isDefect === true && { isDefect })
  }
}

/** Reads a stored run of either form. */
export const expand = (document: Fields): Run => {
  if (!String(document["state"]).endsWith("~")) return document as Run
  const { state, value, ...rest } = document as Shrunk
  return {
    shard: "",
    claim: null,
    now: rest.at,
    signals: 0,
    parents: [],
    ...rest,
    ...(value !== undefined && { result: beforeValue + value + afterValue }),
    state: wholeState(state),
    isShrunk: true
  }
}
