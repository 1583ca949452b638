/**
 * Encodes strings as their code units: one byte each for Latin-1, and otherwise two, with the length negated. Unlike
 * UTF-8, this keeps lone surrogates. Unlike JSON, it does not expand control characters.
 */
import { isWide } from "../state/KeyText.ts"

export const encode = (texts: ReadonlyArray<string>): [lengths: Array<number>, Uint8Array] => {
  const lengths = texts.map((text) => (isWide(text) ? -text.length : text.length))
  const bytes = new Uint8Array(lengths.reduce((sum, each) => sum + Math.max(each, -2 * each), 0))
  let end = 0
  for (const [index, text] of texts.entries()) {
    const hasHighBytes = lengths[index]! < 0
    for (let at = 0; at < text.length; at += 1) {
      const unit = text.charCodeAt(at)
      if (hasHighBytes) bytes[end++] = unit >>> 8
      bytes[end++] = unit
    }
  }
  return [lengths, bytes]
}

/** Each text must be short enough to be the arguments of a call. */
export const decode = (lengths: ReadonlyArray<number>, bytes: Uint8Array): Array<string> => {
  let end = 0
  const nextWideUnit = () => (bytes[end++]! << 8) | bytes[end++]!
  return lengths.map((length) => {
    const units =
      length < 0
        ? Array.from({ length: -length }, nextWideUnit)
        : bytes.subarray(end, (end += length))
    return String.fromCharCode.apply(null, units as Array<number>)
  })
}
