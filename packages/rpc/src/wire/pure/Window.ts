/**
 * Flow control of one direction of a stream.
 *
 * The window is the amount in flight: what the writer has sent and the reader has not acknowledged. (Unlike
 * in TCP, it is not the remaining credit.) The writer sends a batch of items only while the window is below
 * both limits in `max`, so the reader holds at most `max` plus one batch (SR2). Both ends track the window,
 * and the reader rejects a batch that arrives while it is full, so the limits are part of the protocol.
 */

export interface Amount {
  readonly items: number
  readonly bytes: number
}

export const max: Amount = { items: 8192, bytes: 1024 * 1024 }
export const zero: Amount = { items: 0, bytes: 0 }

/** A batch is sent as one frame. This limit fits an item of 1 MiB plus 1 KiB of encoding overhead. */
export const batchBytesMax = 1024 * 1024 + 1024
export const batchItemsMax = 256
/** The size that the writer aims for when it groups items into a batch. */
const batchBytesTarget = 64 * 1024

export const plus = (window: Amount, more: Amount): Amount => ({
  items: window.items + more.items,
  bytes: window.bytes + more.bytes
})

export const minus = (window: Amount, less: Amount): Amount => ({
  items: window.items - less.items,
  bytes: window.bytes - less.bytes
})

export const hasRoom = ({ bytes, items }: Amount): boolean => items < max.items && bytes < max.bytes

/** Whether the writer may send a batch of this many items. */
export const allowsBatch = (window: Amount, items: number): boolean =>
  hasRoom(window) && items >= 1 && items <= batchItemsMax

/** Whether `part` is at most the window, in both items and bytes, as an acknowledgement must be. */
export const includes = (window: Amount, part: Amount): boolean =>
  part.items <= window.items && part.bytes <= window.bytes

/** Whether the reader has decoded enough to deliver the items before it decodes further batches. */
export const isFullBatch = ({ bytes, items }: Amount): boolean =>
  items >= batchItemsMax || bytes >= batchBytesTarget

/** Given the previous batch, estimates how many items fit in `batchBytesTarget`. */
export const nextBatchItems = ({ bytes, items }: Amount): number =>
  Math.max(1, Math.floor((items * batchBytesTarget) / Math.max(bytes, 1)))
