const slabBytes = 64 * 1024
const sharedMaxBytes = 8 * 1024

/**
 * Hands out small byte arrays as views of one buffer. A buffer of its own takes ten times as long to make, and
 * another 300 bytes. No byte is handed out twice, and a buffer stays in memory while any view of it does: use
 * one slab for arrays that are dropped at about the same time.
 */
export class Slab {
  private buffer = new ArrayBuffer(0)
  private used = 0

  /** `length` zeros. */
  take(length: number): Uint8Array<ArrayBuffer> {
    if (length > sharedMaxBytes) return new Uint8Array(length)
    if (this.buffer.byteLength - this.used < length) {
      this.buffer = new ArrayBuffer(slabBytes)
      this.used = 0
    }
    this.used += length
    return new Uint8Array(this.buffer, this.used - length, length)
  }
}
