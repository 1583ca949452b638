/** The computation of every contender: a xorshift generator, each of whose steps depends on the last. */
export const work = (steps: number): number => {
  let state = 1
  for (let step = 0; step < steps; step++) {
    state ^= state << 13
    state ^= state >>> 17
    state ^= state << 5
  }
  return state
}
