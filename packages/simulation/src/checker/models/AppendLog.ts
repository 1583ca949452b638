/** A model of an append-only log of strings or numbers (tokens), for the linearizability checker. */
import { impossible, type Model } from "../Model.ts"
import type { Operation } from "../Operation.ts"

/**
 * An operation on the log.
 *
 * @category models
 */
export type Input<Token> =
  | { readonly kind: "append"; readonly token: Token }
  | { readonly kind: "read" }

/**
 * A read returns all tokens in order. The output of an append is ignored.
 *
 * @category models
 */
export type Output<Token> = ReadonlyArray<Token> | undefined

/**
 * The model's state, as a node of a trie: the empty log, or its parent `before` followed by `token`. Equal
 * logs are the same object.
 *
 * @category models
 */
export interface Log<Token> {
  readonly length: number
  readonly token: Token | undefined
  readonly before: Log<Token> | undefined
  /** The longest list that any read in the history returned. It is the same in all nodes of the trie. */
  readonly longest: ReadonlyArray<Token>
  /** The children in the trie: the logs that extend this one by a token. */
  readonly longer: Map<Token, Log<Token>>
}

const tokensOf = <Token>(log: Log<Token>): Array<Token> => {
  const list = Array.from<Token>({ length: log.length })
  for (let prefix = log; prefix.before !== undefined; prefix = prefix.before)
    list[prefix.length - 1] = prefix.token!
  return list
}

const append = <Token>(log: Log<Token>, token: Token): Log<Token> => {
  let child = log.longer.get(token)
  if (child === undefined) {
    child = { ...log, length: log.length + 1, token, before: log, longer: new Map() }
    log.longer.set(token, child)
  }
  return child
}

const equalsList = <Token>(log: Log<Token>, list: ReadonlyArray<Token>): boolean => {
  if (list.length !== log.length) return false
  for (let prefix = log; prefix.before !== undefined; prefix = prefix.before) {
    if (list[prefix.length - 1] !== prefix.token) return false
  }
  return true
}

const longestRead = <Token>(
  operations: ReadonlyArray<Operation<Input<Token>, Output<Token>>>
): ReadonlyArray<Token> =>
  operations.reduce<ReadonlyArray<Token>>((longest, { input, outcome }) => {
    const list = input.kind === "read" ? (outcome?.value ?? []) : []
    return list.length > longest.length ? list : longest
  }, [])

/**
 * A list that grows at its end and is read as a whole. It detects lost, duplicated and reordered appends.
 * Tokens are compared with `===`; give each append a unique token.
 *
 * Because the log only grows, the longest read fixes the position of each of its tokens, and appending a
 * different token at that position is impossible. The logs that the checker tries form a trie, so an append
 * is one lookup and logs are compared by identity.
 *
 * @category constructors
 */
export const model = <Token extends string | number>(): Model<
  Log<Token>,
  Input<Token>,
  Output<Token>
> => ({
  initial: (_, operations) => ({
    length: 0,
    token: undefined,
    before: undefined,
    longest: longestRead(operations),
    longer: new Map()
  }),
  step: (log, input, outcome) => {
    if (input.kind === "append") {
      const fitsLongestRead =
        log.length >= log.longest.length || log.longest[log.length] === input.token
      return fitsLongestRead ? append(log, input.token) : impossible
    }
    // The read got no reply, so it fits any state.
    if (outcome === undefined) return log
    return equalsList(log, outcome.value ?? []) ? log : impossible
  },
  onlyReads: (input) => input.kind === "read",
  describe: (input, outcome) =>
    input.kind === "append"
      ? `append ${input.token}${outcome === undefined ? " -> ?" : ""}`
      : `read -> ${outcome === undefined ? "?" : JSON.stringify(outcome.value)}`,
  describeState: (log) => {
    const next = log.longest[log.length]
    const list = JSON.stringify(tokensOf(log))
    return next === undefined ? list : `${list}, followed by ${next} in the longest read`
  }
})
