/** A model of a set of strings or numbers (tokens), for the linearizability checker. */
import { impossible, type Model } from "../Model.ts"

/**
 * An operation on the set.
 *
 * @category models
 */
export type Input<Token> =
  | { readonly kind: "add" | "remove" | "has"; readonly token: Token }
  | { readonly kind: "read" }

/**
 * `has` returns whether the token is present, and `read` all tokens in any order. Other outputs are ignored.
 *
 * @category models
 */
export type Output<Token> = boolean | ReadonlyArray<Token> | undefined

/**
 * A set of tokens. A read that returns the same token twice is a violation.
 *
 * The state is a bitset with one bit per token seen, so it is cheap to copy and compare.
 *
 * @category constructors
 */
export const model = <Token extends string | number>(): Model<
  bigint,
  Input<Token>,
  Output<Token>
> => {
  const masks = new Map<Token, bigint>()
  const maskOf = (token: Token): bigint => {
    let mask = masks.get(token)
    if (mask === undefined) {
      mask = 1n << BigInt(masks.size)
      masks.set(token, mask)
    }
    return mask
  }
  const hasExactly = (state: bigint, tokens: ReadonlyArray<Token>): boolean => {
    let readMask = 0n
    for (const token of tokens) {
      if ((readMask & maskOf(token)) !== 0n) return false
      readMask |= maskOf(token)
    }
    return readMask === state
  }
  return {
    initial: () => 0n,
    // If the client received no reply, `outcome` is undefined and any result is possible.
    step: (state, input, outcome) => {
      switch (input.kind) {
        case "add":
          return state | maskOf(input.token)
        case "remove":
          return state & ~maskOf(input.token)
        case "has":
          return outcome === undefined || outcome.value === ((state & maskOf(input.token)) !== 0n)
            ? state
            : impossible
        case "read":
          return outcome === undefined ||
            (Array.isArray(outcome.value) && hasExactly(state, outcome.value))
            ? state
            : impossible
      }
    },
    onlyReads: (input) => input.kind === "has" || input.kind === "read",
    describeState: (state) =>
      JSON.stringify([...masks].filter(([, mask]) => (state & mask) !== 0n).map(([token]) => token))
  }
}
