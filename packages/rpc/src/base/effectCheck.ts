/** Refuses a release of Effect that has changed an internal on which safety depends (OP4). */
import * as Result from "effect/Result"
import * as Version from "effect/Version"

/**
 * Each probe tells whether an internal still works, and its key says what would go wrong otherwise.
 *
 * Only the first simulation of a process runs them. So that it equals the others, a probe must use no timer, promise
 * or random number.
 */
export type Probes = Readonly<Record<string, () => boolean>>

export const testedVersion = "4.2.1"

/** Returns a function that throws unless all `probes` pass. After they have passed, it does nothing. */
export const makeEffectCheck = (caller: string, probes: Probes): (() => void) => {
  let hasPassed = false
  return () => {
    if (hasPassed) return
    const failures = Object.entries(probes).flatMap(([consequence, probe]) => {
      const outcome = Result.try(probe)
      if (Result.isFailure(outcome)) return [`${consequence} (${String(outcome.failure)})`]
      return outcome.success ? [] : [consequence]
    })
    hasPassed = failures.length === 0
    if (!hasPassed)
      throw new Error(
        `${caller}: the installed Effect ${Version.getCurrentVersion()} is incompatible with this release of Distri: ${failures.join("; ")}. Upgrade Distri, or run "npm install --save-exact effect@${testedVersion} @effect/platform-node@${testedVersion}", and use that version for any other @effect package`
      )
  }
}
