/** Matches the names of fields regardless of case and separators. */

/** Signs such as `%` stay, since `Discount %` may be another quantity than `discount`. */
export const lettersOf = (name: string) =>
  name
    .normalize()
    .toLowerCase()
    .replaceAll(/[\s_./:-]/g, "")

/** The one of `names` that `--id` stands for, or else `given`. `_id` is not another spelling of `id`. */
export const idFieldAmong = (names: ReadonlyArray<string>, given: string): string => {
  if (given === "_id" || names.includes(given)) return given
  const similar = names.filter((name) => name !== "_id" && lettersOf(name) === lettersOf(given))
  return similar.length === 1 ? similar[0]! : given
}
