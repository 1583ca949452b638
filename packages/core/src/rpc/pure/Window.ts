/**
 * Flow control of one direction of a stream.
 *
 * The window is what the writer has sent and the reader has not confirmed. The writer sends a batch only
 * while the window is below both limits, so the reader holds at most these and one batch (SR2). Both ends
 * count, and the limits are part of the protocol.
 */

export interface Amount {
  readonly items: number
  readonly bytes: number
}

export const max: Amount = { items: 8192, bytes: 1024 * 1024 }
export const none: Amount = { items: 0, bytes: 0 }

/** A batch is one frame: an item of 1 MiB and its encoding, or many small ones. */
export const batchBytesMax = 1024 * 1024 + 1024
export const batchItemsMax = 256
const batchBytesWanted = 64 * 1024

export const plus = (window: Amount, more: Amount): Amount => ({
  items: window.items + more.items,
  bytes: window.bytes + more.bytes
})

export const minus = (window: Amount, less: Amount): Amount => ({
  items: window.items - less.items,
  bytes: window.bytes - less.bytes
})

export const hasRoom = ({ bytes, items }: Amount): boolean => items < max.items && bytes < max.bytes

/** Whether the writer may send a batch of so many items. */
export const allows = (window: Amount, items: number): boolean =>
  hasRoom(window) && items >= 1 && items <= batchItemsMax

export const includes = (window: Amount, part: Amount): boolean =>
  part.items <= window.items && part.bytes <= window.bytes

/** Whether the reader has decoded enough to go on with. */
export const isBatch = ({ bytes, items }: Amount): boolean =>
  items >= batchItemsMax || bytes >= batchBytesWanted

/** How many items go into the next batch, if they are like those of the last. */
export const nextBatchItems = ({ bytes, items }: Amount): number =>
  Math.max(1, Math.floor((items * batchBytesWanted) / Math.max(bytes, 1)))
