/**
 * The platform's random numbers, drawn from the seed, and its asynchronous cryptography (SIM16).
 *
 * The platform still computes each result. The run stands still meanwhile, so it takes no simulated time.
 */
import nodeCrypto from "node:crypto"
import { currentThread, runOnPlatform } from "./threadCode.ts"
import type { SimProcess } from "../SimProcess.ts"
import { type AnyFunction, replace, type Replacement } from "./replace.ts"

/** A real password hash costs as much as a whole run. `pbkdf2Sync` has always run, and keeps its results. */
const pbkdf2IterationsMax = 100

const capped = (iterations: number): number => Math.min(iterations, pbkdf2IterationsMax)

const fill = <A extends ArrayBufferView | ArrayBuffer>(
  { random }: SimProcess,
  target: A,
  offset = 0,
  size?: number
): A => {
  const unit = (target as Partial<Uint8Array>).BYTES_PER_ELEMENT ?? 1
  const bytes = ArrayBuffer.isView(target)
    ? new Uint8Array(target.buffer, target.byteOffset, target.byteLength)
    : new Uint8Array(target)
  const end = size === undefined ? bytes.length : (offset + size) * unit
  for (let index = offset * unit; index < end; index++) bytes[index] = random.below(256)
  return target
}

const uuid = (caller: SimProcess): string =>
  "xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx".replace(/[xy]/g, (digit) =>
    (digit === "x" ? caller.random.below(16) : caller.random.integer(8, 12)).toString(16)
  )

/** For a function that passes its result to a callback, if its last argument is one. */
const withOptionalCallback =
  (compute: (caller: SimProcess, ...args: Array<any>) => unknown) =>
  (caller: SimProcess, args: Array<any>) => {
    if (typeof args.at(-1) !== "function") return compute(caller, ...args)
    return process.nextTick(args.at(-1), null, compute(caller, ...args.slice(0, -1)))
  }

const compute = (caller: SimProcess, args: Array<any>, original: AnyFunction) => {
  const [algorithm] = args
  if (algorithm?.iterations !== undefined)
    args[0] = { ...algorithm, iterations: capped(algorithm.iterations) }
  if (currentThread() !== undefined) return runOnPlatform(() => original(...args))
  const result: Promise<unknown> = original(...args)
  return new Promise((resolve, reject) => {
    caller.kernel.computations.push(
      result.then(
        (value) => () => resolve(value),
        (error) => () => reject(error)
      )
    )
  })
}

const subtleMethods = Object.getOwnPropertyNames(Object.getPrototypeOf(crypto.subtle)).filter(
  (key) => key !== "constructor"
)

export const cryptographyReplacements: ReadonlyArray<Replacement> = [
  replace(Math, "random", ({ random }) => random.next()),
  replace(crypto, "getRandomValues", (caller, [target]) => fill(caller, target)),
  replace(crypto, "randomUUID", uuid),
  ...subtleMethods.map((key) => replace(crypto.subtle, key, compute)),
  replace(nodeCrypto, "randomUUID", uuid),
  replace(
    nodeCrypto,
    "randomBytes",
    withOptionalCallback((caller, size) => fill(caller, Buffer.alloc(size)))
  ),
  replace(nodeCrypto, "randomFill", withOptionalCallback(fill)),
  replace(nodeCrypto, "randomFillSync", withOptionalCallback(fill)),
  replace(
    nodeCrypto,
    "randomInt",
    withOptionalCallback(({ random }, low, high) =>
      high === undefined ? random.below(low) : random.integer(low, high)
    )
  ),
  replace(
    nodeCrypto,
    "pbkdf2",
    withOptionalCallback((_, ...args) =>
      (nodeCrypto.pbkdf2Sync as AnyFunction)(...args.with(2, capped(args[2])))
    )
  ),
  replace(
    nodeCrypto,
    "scrypt",
    withOptionalCallback((_, ...args) => (nodeCrypto.scryptSync as AnyFunction)(...args))
  )
]
