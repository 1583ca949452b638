/**
 * Finds the message or job that ends its process, among all that were running when the process ended (WF13).
 *
 *   first delivery --crash--> again, with all others --crash--> alone --crash--> alone --crash--> set aside
 *
 * One crash says nothing, since machines fail. After two, the _suspects_ start one after the other, each with a
 * _strike_ stored beforehand. The strike is taken back when the suspect ends, or the next one starts. So only the
 * suspect that started last keeps it in a crash. It may be the wrong one, so it takes a second trial to set it
 * aside. That one has the longest window, and in its first lease nothing else starts on the node.
 */

export interface History {
  /** The deliveries that have ended with their process. */
  readonly crashes: number
  readonly strikes: number
}

export type Verdict = "deliver" | "try alone" | "set aside"

export const verdictOf = ({ crashes, strikes }: History): Verdict =>
  strikes >= 2 ? "set aside" : crashes >= 2 ? "try alone" : "deliver"

/** A suspect that runs this long has not caused the crashes before. */
export const clearedAfterMs = 10 * 60_000

/**
 * How long a suspect that does not end runs before the next starts. The suspects share one lease's time, so
 * that thousands of them do not wait for hours. Each further crash quadruples it, to catch a slow one.
 */
export const windowMsOf = (
  { crashes, strikes }: History,
  othersWaiting: number,
  leaseMs: number
): number =>
  Math.min(clearedAfterMs, leaseMs * 4 ** Math.max(0, crashes - 2)) /
  (strikes > 0 ? 1 : othersWaiting + 1)

export const causeOf = ({ crashes }: History): string =>
  `its process ended in ${crashes} deliveries in a row, the last two of them while it was tried alone; the nodes' logs have the reason. Mend the handler, then retry it`
