/**
 * Keeps a process small while a file passes through it.
 *
 * Each chunk leaves buffers behind, but hardly fills the heap. So V8 lets 64 MB of them pile up, and then collects
 * the whole heap. Collecting only the young objects, and earlier, takes less memory and less time.
 */
import { runInNewContext } from "node:vm"
import { setFlag } from "./v8Flags.ts"

const collectEveryBytes = 8 * 1024 * 1024
let passed = 0
let collect: ((options: { readonly type: "minor" }) => void) | undefined

export const countPassing = (bytes: number): void => {
  if ((passed += bytes) < collectEveryBytes) return
  passed = 0
  if (collect === undefined) {
    setFlag("expose-gc")
    collect = runInNewContext("globalThis.gc") ?? (() => {})
    setFlag("no-expose-gc")
  }
  collect!({ type: "minor" })
}
