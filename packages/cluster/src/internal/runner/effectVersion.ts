/**
 * Refuses an Effect that is too old for this package. The package `distri` accepts Effect 4.1, on which all its
 * other entry points run, so no installer warns. The first failed job would then be a `TypeError`.
 */
import * as Version from "effect/Version"

/** Only known releases match, because a program may set any text with `Version.setCurrentVersion`. */
const tooOld = /^4\.([01]\.\d+|2\.0)\b/

export const checkEffectVersion = (version = Version.getCurrentVersion()): void => {
  if (tooOld.test(version))
    throw new Error(
      `ClusterDistri.layer: needs Effect 4.2.1 or later, but this program runs ${version}; run "npm install effect@^4.2.1 @effect/platform-node@^4.2.1"`
    )
}
