/**
 * Replaces functions of the platform while runs are in progress (SIM15).
 *
 * A replacement acts for the simulation only while simulated code runs, and otherwise calls the original. So
 * the test's own timers stay real, and a replacement that a library has kept serves every later run.
 */
import type { SimKernel } from "../SimKernel.ts"
import type { SimProcess } from "../SimProcess.ts"

/** The kernel whose code runs at this moment. `drive.ts` sets it. */
export const active: { kernel: SimKernel | undefined } = { kernel: undefined }

/** Installs a replacement, and returns the function that removes it. */
export type Replacement = () => () => void

export type AnyFunction = (...args: Array<any>) => any

export const replaceValue =
  (target: object, key: string, make: (original: any) => unknown): Replacement =>
  () => {
    const descriptor = Object.getOwnPropertyDescriptor(target, key)
    const original: unknown = Reflect.get(target, key)
    if (original === undefined || descriptor?.configurable === false) return () => {}
    const enumerable = descriptor?.enumerable ?? false
    const value = make(original)
    Object.defineProperty(target, key, { value, enumerable, configurable: true, writable: true })
    return () => {
      if (descriptor === undefined) Reflect.deleteProperty(target, key)
      else Object.defineProperty(target, key, descriptor)
    }
  }

/** `simulated` gets the calling process, the arguments, and the original function. */
export const replace = (
  target: object,
  key: string,
  simulated: (caller: SimProcess, args: Array<any>, original: AnyFunction) => unknown
): Replacement =>
  replaceValue(
    target,
    key,
    (original: AnyFunction) =>
      new Proxy(original, {
        apply: (_, self, args) => {
          const caller = active.kernel?.currentProcess
          return caller === undefined
            ? Reflect.apply(original, self, args)
            : simulated(caller, args, (...given) => Reflect.apply(original, self, given))
        }
      })
  )
