/** Reads how a run or a step stands from the JSON of its result, without the schemas of the program. */
import type { RunState } from "@distri/features/admin/services/Work"
import * as JsonMarks from "@distri/rpc/codec/json/jsonMarks"
import type { ExitEncoded } from "effect/rpc/RpcMessage"
import { shorten } from "../storage/envelopes.ts"

export type Exit = ExitEncoded<unknown, unknown>
type Reasons = Extract<Exit, { readonly _tag: "Failure" }>["cause"]
type Result =
  | { readonly _tag: "Complete"; readonly exit: Exit }
  | { readonly _tag: "Suspended"; readonly cause?: Reasons | null }

export interface Outcome {
  readonly state: RunState
  readonly value?: unknown
  readonly cause?: string
  readonly isDefect?: boolean
}

/** `json` is an encoded `Workflow.Result`. */
export const outcomeOfResult = (json: unknown): Outcome => {
  const result = json as Result | null
  if (result?._tag === "Complete") return outcomeOfExit(result.exit)
  if (result?._tag !== "Suspended") return { state: "completed", value: result }
  return result.cause
    ? { state: "suspended", cause: describe(result.cause) }
    : { state: "suspended" }
}

export const outcomeOfExit = (exit: Exit): Outcome => {
  if (exit._tag === "Success") return { state: "completed", value: exit.value }
  const cause = describe(exit.cause)
  const isDefect = exit.cause.some(({ _tag }) => _tag === "Die")
  return cause === "" ? { state: "cancelled" } : { state: "failed", cause, isDefect }
}

const describe = (reasons: Reasons): string =>
  shorten(
    reasons
      .flatMap((reason) => {
        if (reason._tag === "Interrupt") return []
        const value = JsonMarks.withoutMarks(reason._tag === "Fail" ? reason.error : reason.defect)
        const { _tag, message, name = _tag } = (value ?? {}) as Record<string, unknown>
        if (typeof name === "string" && typeof message === "string") return `${name}: ${message}`
        return typeof value === "string" && value !== "" ? value : String(JSON.stringify(value))
      })
      .join("\n")
  )
