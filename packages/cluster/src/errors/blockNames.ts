/** The names of blocks, by which their results are stored. */

/** The name of a block of `transact` that was given none. It is stored. */
export const defaultBlockName = "transact"

/** Follows the name of the work. */
export const blockNameReused = (name: string): string =>
  name === defaultBlockName
    ? `has two blocks of transact without a name, so the second would get the result of the first; name them: transact("pay", function* () { ... })`
    : `uses the block name "${name}" twice, so the second block would get the result of the first; give each its own name, such as "${name}/" and the item's id`
