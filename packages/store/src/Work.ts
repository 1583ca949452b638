/**
 * Splits long computations into steps, so that a node can send heartbeats and answer calls in between.
 *
 * Expensive code reports its cost with `spend`. Once the budget of the current `step` is used up, the
 * combinators here return `Paused` instead of a result, and the caller resumes it in a later step. Work
 * that fits the budget runs as plain calls that return plain values. Outside a step nothing pauses.
 *
 * One unit of cost is one document byte traversed once: about 10 ns for documents with many small values.
 * Costs decide where work pauses, and never affect its result (LI10).
 */

/** @category models */
export type Work<A> = A | Paused<A>

/** The rest of a computation. Call `resume` at most once. @category models */
export class Paused<A> {
  readonly resume: () => Work<A>

  constructor(resume: () => Work<A>) {
    this.resume = resume
  }
}

/** Work as a generator, for loops: each `yield` is a pause. @category models */
export type Steps<A> = Generator<void, A, void>

/** The default budget of a step. @category configuration */
export const stepCost = 256 * 1024

/**
 * The cost of handling one entry of a B+tree (`tree/Tree.ts`), apart from its bytes.
 *
 * @category configuration
 */
export const entryCost = 64

/** The budget of the step that is running, or Infinity outside a step. */
const budget = { left: Infinity }

/** Charges `cost` to the current step. It never pauses by itself. @category combinators */
export const spend = (cost: number): void => {
  budget.left -= cost
}

/** Whether the current step has used up its budget and should pause. @category predicates */
export const shouldYield = (): boolean => budget.left <= 0

/** What the current step may still spend. @category running */
export const budgetLeft = (): number => budget.left

/** @category guards */
export const isPaused = <A>(work: Work<A>): work is Paused<A> => work instanceof Paused

/** Whether `work` has its result and no pause is due, so a hot loop can skip `wait`. @category guards */
export const isReady = <A>(work: Work<A>): work is A => !shouldYield() && !isPaused(work)

/** Runs work with a budget of `cost`, until it ends or pauses. @category running */
export const step = <A>(run: () => Work<A>, cost = stepCost): Work<A> => {
  const outerBudget = budget.left
  budget.left = cost
  try {
    return run()
  } finally {
    budget.left = outerBudget
  }
}

/** Runs the rest of `work` without a pause. @category running */
export const finish = <A>(work: Work<A>): A =>
  isPaused(work) ? finish(step(work.resume, Infinity)) : work

/** Calls `next` with the result of `work`, after a pause if one is due. @category combinators */
export const andThen = <A, B>(work: Work<A>, next: (result: A) => Work<B>): Work<B> =>
  isReady(work) ? next(work) : pauseThen(work, next)

const pauseThen = <A, B>(work: Work<A>, next: (result: A) => Work<B>): Paused<B> =>
  new Paused(() => (isPaused(work) ? andThen(work.resume(), next) : next(work)))

/**
 * Calls `run`, which cannot pause. If `cost` uses up the remaining budget, defers the call to the next step.
 *
 * @category constructors
 */
export const atomic = <A>(cost: number, run: () => A): Work<A> => {
  spend(cost)
  if (!shouldYield()) return run()
  return new Paused(() => {
    // The next step has a new budget, so the cost is charged again.
    spend(cost)
    return run()
  })
}

/** Calls `recover` if the work throws, in this step or a later one. @category combinators */
export const orElse = <A>(run: () => Work<A>, recover: (thrown: unknown) => Work<A>): Work<A> => {
  try {
    const work = run()
    return isPaused(work) ? new Paused(() => orElse(work.resume, recover)) : work
  } catch (thrown) {
    return recover(thrown)
  }
}

/**
 * Like `Array.reduce`, with pauses between items and inside them. Starts at the item with index `from`.
 *
 * @category combinators
 */
export const reduce = <A, B>(
  items: ReadonlyArray<A>,
  initial: B,
  reducer: (accumulator: B, item: A, at: number) => Work<B>,
  from = 0
): Work<B> => {
  let accumulator = initial
  for (let at = from; at < items.length; at += 1) {
    const next = reducer(accumulator, items[at] as A, at)
    if (!isReady(next)) return pauseThen(next, reduceFrom(items, reducer, at + 1))
    accumulator = next
  }
  return accumulator
}

// A separate function, because a closure in the loop of `reduce` would move the loop's variables to the heap.
const reduceFrom =
  <A, B>(
    items: ReadonlyArray<A>,
    reducer: (accumulator: B, item: A, at: number) => Work<B>,
    from: number
  ) =>
  (accumulator: B): Work<B> =>
    reduce(items, accumulator, reducer, from)

/** Like `Array.map`, with pauses between items. @category combinators */
export const map = <A, B>(
  items: ReadonlyArray<A>,
  mapper: (item: A, at: number) => B
): Work<Array<B>> =>
  // Start from a copy of the exact length: an array grown by `push` keeps spare capacity.
  reduce(items, items.slice() as unknown as Array<B>, (results, item, at) => {
    results[at] = mapper(item, at)
    return results
  })

/** Turns a generator function into a function that returns `Work`. @category constructors */
export const fn =
  <Args extends ReadonlyArray<unknown>, A>(body: (...args: Args) => Steps<A>) =>
  (...args: Args): Work<A> =>
    advance(body(...args))

const advance = <A>(steps: Steps<A>): Work<A> => {
  const next = steps.next()
  return next.done === true ? next.value : new Paused(() => advance(steps))
}

/** In a generator: the result of `work`, after a pause if one is due. @category combinators */
export function* wait<A>(work: Work<A>): Steps<A> {
  let rest = work
  while (isPaused(rest)) {
    yield
    rest = rest.resume()
  }
  if (shouldYield()) yield
  return rest
}
