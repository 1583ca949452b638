/**
 * The idempotency key that a client generates for a mutation. It names a channel, and the number of the call in it.
 *
 * A channel has one call at a time, so the next call acknowledges the result of the last, and the database keeps one
 * result for each channel (like the slots of a session in NFS 4.1). The form is a wire format.
 */

export interface ChannelKey {
  /** Letters, digits, `-` and `_`. */
  readonly channel: string
  readonly seq: number
}

export const format = ({ seq, channel }: ChannelKey): string => `distri-slot/${channel}/${seq}`

const pattern = /^distri-slot\/([\w-]{1,64})\/([1-9]\d{0,14})$/

/** Undefined for any other key. */
export const parse = (key: string): ChannelKey | undefined => {
  const match = pattern.exec(key)
  return match === null ? undefined : { channel: match[1]!, seq: Number(match[2]) }
}
