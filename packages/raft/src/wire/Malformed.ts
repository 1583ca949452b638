/**
 * The result of decoding invalid bytes. `problem` is meant for people to read; do not match on it.
 *
 * @category errors
 */
export interface Malformed {
  readonly _tag: "Malformed"
  readonly problem: string
}
