/** The position of a mutation among those of one page, which take effect in their order (UI6). A wire format. */
import type { Claims } from "./Claims.ts"

export interface Position {
  /** Random, and the same for all mutations of the page. */
  readonly page: string
  /** Counts from 1. */
  readonly seq: number
  /** The `seq` of the last earlier mutation that has no answer yet, or 0. */
  readonly after: number
}

const header = "distri-position"
const pattern = /^([\w-]{1,64}) ([1-9]\d{0,8}) (\d{1,9})$/

export const toHeaders = ({ after, page, seq }: Position): Record<string, string> => ({
  [header]: `${page} ${seq} ${after}`
})

export const fromHeaders = (headers: Claims["headers"]): Position | undefined => {
  const match = headers && pattern.exec(headers[header] ?? "")
  return match ? { page: match[1]!, seq: Number(match[2]), after: Number(match[3]) } : undefined
}
