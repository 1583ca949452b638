/** Reads a long ASCII text as bytes, which is several times faster than reading its characters. */

const utf8 = new TextEncoder()
const scratch = new Uint8Array(64 * 1024)
/** Below this length, the call of the encoder costs more than it saves. */
const lengthMin = 64

/**
 * A buffer that begins with the code units of `text`, and is valid until the next call. Undefined if the text is
 * not ASCII, or is very short or very long.
 *
 * @category getters
 */
export const unitsOf = (text: string): Uint8Array | undefined => {
  if (text.length < lengthMin || text.length > scratch.length) return undefined
  const { read, written } = utf8.encodeInto(text, scratch)
  return read === text.length && written === read ? scratch : undefined
}
