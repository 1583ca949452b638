/**
 * Tells which fields of hidden documents have reached a caller (SIM56).
 *
 * It goes by values. The check invents texts that occur nowhere else, such as `name12`, and ids are as distinctive. Such
 * a value counts anywhere in an answer, also inside a longer text. Any other, such as a number, a date or a status,
 * counts only under the name of its field. A value that the caller could have known counts never.
 */
import type { Leaf } from "./documents.ts"
import { contains, isDistinctive } from "./texts.ts"

/** A value of a hidden document. `target` is its collection and field. */
export interface Secret extends Leaf {
  readonly target: string
}

export const isAmong = (secret: Leaf, leaves: ReadonlyArray<Leaf>): boolean =>
  isDistinctive(secret)
    ? leaves.some(
        ({ value }) => typeof value === "string" && contains(value, secret.value as string)
      )
    : leaves.some(({ key, value }) => value === secret.value && key === secret.key)

/**
 * One secret for each value. A value may be in several fields, as the id of a tenant is. It is blamed on the document
 * that has it as its id, or else on the field of the same name. If that leaves several, it is blamed on none: a wrong
 * name would fail a check that has passed, while a real leak shows other values too.
 */
export const attribute = (
  secrets: ReadonlyArray<Secret>,
  seen: ReadonlyArray<Leaf>
): ReadonlyArray<Secret> =>
  [...new Set(secrets.map(({ value }) => value))].flatMap((value) => {
    const all = secrets.filter((each) => each.value === value)
    // `name1@example.com` also has `name1` in it.
    const isPart = (other: Secret) => other.value !== value && isAmong(all[0]!, [other])
    if (isDistinctive(all[0]!) && secrets.some(isPart)) return []
    const isNamed = ({ key }: Secret) =>
      seen.some((each) => each.key === key && each.value === value)
    const choices = [all, all.filter(({ field }) => field === "_id"), all.filter(isNamed)]
    return (
      choices.find((each) => new Set(each.map(({ target }) => target)).size === 1)?.slice(0, 1) ??
      []
    )
  })
