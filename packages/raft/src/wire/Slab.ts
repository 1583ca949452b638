/** A bump allocator for small byte arrays. */

const bufferBytes = 64 * 1024
const sharedMaxBytes = 8 * 1024

/**
 * Allocates small byte arrays as views of a shared buffer. A separate buffer takes ten times as long to
 * allocate and has 300 bytes of overhead. Bytes are never reused, and a buffer stays in memory while any
 * view of it does. So use one `Slab` for arrays with similar lifetimes.
 */
export class Slab {
  private buffer = new ArrayBuffer(0)
  private usedBytes = 0

  /** Returns a zero-filled array. */
  allocate(length: number): Uint8Array<ArrayBuffer> {
    if (length > sharedMaxBytes) return new Uint8Array(length)
    if (this.buffer.byteLength - this.usedBytes < length) {
      this.buffer = new ArrayBuffer(bufferBytes)
      this.usedBytes = 0
    }
    this.usedBytes += length
    return new Uint8Array(this.buffer, this.usedBytes - length, length)
  }
}
