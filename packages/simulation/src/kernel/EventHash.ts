/**
 * A rolling hash of all events of a run, used to detect that two runs differ (SIM1). It has two 32-bit
 * halves, because 64-bit multiplication needs a bigint. The low half is FNV-1a over 32-bit words. The high
 * half uses the golden ratio as its seed, and a multiplier of MurmurHash3.
 */
export class EventHash {
  private low = 0x811c9dc5
  private high = 0x9e3779b9

  get value(): string {
    return toHex(this.high) + toHex(this.low)
  }

  /** Mixes in the low 32 bits of an integer. */
  mix(bits: number): void {
    this.low = Math.imul(this.low ^ bits, 0x01000193)
    this.high = Math.imul(this.high ^ bits ^ (this.low >>> 15), 0x85ebca6b)
  }

  mixBytes(bytes: Uint8Array): void {
    this.mix(bytes.length)
    const alignedLength = bytes.length & ~3
    for (let offset = 0; offset < alignedLength; offset += 4) {
      this.mix(
        bytes[offset]! |
          (bytes[offset + 1]! << 8) |
          (bytes[offset + 2]! << 16) |
          (bytes[offset + 3]! << 24)
      )
    }
    for (let offset = alignedLength; offset < bytes.length; offset++) this.mix(bytes[offset]!)
  }

  mixText(text: string): void {
    this.mix(text.length)
    for (let offset = 0; offset < text.length; offset++) this.mix(text.charCodeAt(offset))
  }
}

const toHex = (bits: number): string => (bits >>> 0).toString(16).padStart(8, "0")
