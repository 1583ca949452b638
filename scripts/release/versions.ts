/** Selects the versions of a dependency that the release checks try. */

/** The first stable version of each minor release, in ascending order. */
export const firstOfMinors = (versions: ReadonlyArray<string>): ReadonlyArray<string> =>
  versions
    .filter((version) => !version.includes("-"))
    .toSorted((a, b) => a.localeCompare(b, "en", { numeric: true }))
    .filter((version, at, all) => minorOf(version) !== minorOf(all[at - 1] ?? ""))

const minorOf = (version: string) => version.split(".", 2).join(".")
