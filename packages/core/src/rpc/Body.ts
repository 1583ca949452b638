/**
 * How the body of a request or reply travels: with its head when it is small, else in parts.
 */
/** A request's body up to this size travels with its head. */
export const inlineMaxBytes = 64 * 1024
/** A larger one travels in parts of this size, and the rest. */
export const chunkBytes = 256 * 1024

/** The parts in which a body travels after its frame's own part. */
export const chunks = (body: Uint8Array, from: number): ReadonlyArray<Uint8Array> => {
  const parts: Array<Uint8Array> = []
  for (let at = from; at < body.length; at += chunkBytes) {
    parts.push(body.subarray(at, Math.min(at + chunkBytes, body.length)))
  }
  return parts
}

const { Buffer } = globalThis as {
  readonly Buffer?: { readonly allocUnsafeSlow: (bytes: number) => Uint8Array }
}

/** Not filled with zeros where Node.js offers that: a body is handed out only once every byte is written. */
const allocate = (bytes: number) =>
  Buffer === undefined
    ? new Uint8Array(bytes)
    : new Uint8Array(Buffer.allocUnsafeSlow(bytes).buffer)

/**
 * A body that arrives in parts. Its memory is asked for at once, and the system gives it as it is written:
 * what was merely announced costs nothing.
 */
export class Assembly {
  readonly size: number
  #received = 0
  #whole: Uint8Array | undefined
  #placed = 0

  constructor(size: number) {
    this.size = size
  }

  /** Where the next part of `bytes` bytes goes. `undefined`: no sender cuts a body so. */
  place(bytes: number): Uint8Array | undefined {
    if (bytes !== Math.min(this.size - this.#received, chunkBytes)) return undefined
    this.#placed = bytes
    this.#whole ??= allocate(this.size)
    return this.#whole.subarray(this.#received, this.#received + bytes)
  }

  /**
   * The whole body once it is complete. `WrongSize`: no sender cuts a body so. Smaller parts could be
   * without number, each with what it takes to hold it, and empty ones would never be too many. An empty one
   * says that what was placed is here.
   */
  add(part: Uint8Array): Uint8Array | "Incomplete" | "WrongSize" {
    if (part.length === 0 && this.#placed > 0) {
      this.#received += this.#placed
      this.#placed = 0
      return this.#received === this.size ? this.#whole! : "Incomplete"
    }
    if (part.length !== Math.min(this.size - this.#received, chunkBytes)) return "WrongSize"
    const at = this.#received
    this.#received += part.length
    if (part.length === this.size) return part
    this.#whole ??= allocate(this.size)
    this.#whole.set(part, at)
    return this.#received === this.size ? this.#whole : "Incomplete"
  }
}
