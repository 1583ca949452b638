/**
 * Encodes the commands in the simulated log: six 32-bit numbers, plus padding that varies the entry size. A
 * `filler` command only adds load: it changes no register of `StateMachine.ts`, and no client waits for it.
 */
import type { Operation } from "./History.ts"

/**
 * Sets register `key` to `value`; `compareAndSet` only if it holds `expected`. `session` and `seq` identify
 * retries.
 */
export interface Command {
  readonly kind: "write" | "compareAndSet" | "filler"
  readonly session: number
  readonly seq: number
  readonly key: number
  readonly value: number
  readonly expected: number
}

const fieldCount = 6
const kindCodes = { write: 1, compareAndSet: 2, filler: 3 }

/** `operation` must not be a read, because reads do not go through the log. */
export const encodeCommand = (operation: Operation, paddingBytes: number): Uint8Array => {
  const numbers = new Uint32Array(fieldCount + Math.floor(paddingBytes / 4))
  numbers[0] = operation.kind === "write" ? kindCodes.write : kindCodes.compareAndSet
  numbers[1] = operation.session
  numbers[2] = operation.seq
  numbers[3] = operation.key
  numbers[4] = operation.value
  numbers[5] = operation.expected
  return new Uint8Array(numbers.buffer)
}

export const decodeCommand = (data: Uint8Array): Command => {
  const [code, session, seq, key, value, expected] = new Uint32Array(
    data.buffer,
    data.byteOffset,
    fieldCount
  )
  return {
    kind:
      code === kindCodes.write
        ? "write"
        : code === kindCodes.compareAndSet
          ? "compareAndSet"
          : "filler",
    session: session!,
    seq: seq!,
    key: key!,
    value: value!,
    expected: expected!
  }
}

/** Filler uses session 0, which no client has. `seq` must grow, or the command counts as a retry. */
export const encodeFiller = (seq: number): Uint8Array => {
  const numbers = new Uint32Array(fieldCount)
  numbers[0] = kindCodes.filler
  numbers[2] = seq
  return new Uint8Array(numbers.buffer)
}
