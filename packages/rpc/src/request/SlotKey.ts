/**
 * The idempotency key that a client generates for a mutation. It names a slot, and the number of the call in it.
 *
 * A slot has one call at a time, so the next call acknowledges the result of the last, and the database keeps one
 * result for each slot (as in the sessions of NFS 4.1). The form is a wire format.
 */

/** @category models */
export interface SlotKey {
  /** Letters, digits, `-` and `_`. */
  readonly slot: string
  readonly seq: number
}

/** @category encoding */
export const format = ({ seq, slot }: SlotKey): string => `distri-slot/${slot}/${seq}`

const pattern = /^distri-slot\/([\w-]{1,64})\/([1-9]\d{0,14})$/

/** Undefined for any other key. @category decoding */
export const parse = (key: string): SlotKey | undefined => {
  const match = pattern.exec(key)
  return match === null ? undefined : { slot: match[1]!, seq: Number(match[2]) }
}
