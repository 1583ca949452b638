/**
 * Cuts long computations into steps, so that a node can send heartbeats and answer calls in between.
 *
 * Code that does something costly reports it with `spend`. Once the allowance of the running `step` is
 * used up, the combinators here return `Paused` instead of a result, and the caller resumes that in a
 * later step. Short work is plain calls that return plain values. Outside of a step nothing pauses.
 *
 * The unit is a byte of a document that is walked once: about 10 ns where documents are dense.
 * Costs decide where work pauses, never what its result is (LI10).
 */

/** @category models */
export type Work<A> = A | Paused<A>

/** The rest of a computation. Resume it once. @category models */
export class Paused<A> {
  readonly resume: () => Work<A>

  constructor(resume: () => Work<A>) {
    this.resume = resume
  }
}

/** Work as a generator, for loops: each `yield` is a pause. @category models */
export type Steps<A> = Generator<void, A, void>

/** The allowance of a step. @category configuration */
export const stepCost = 256 * 1024

/** The cost of handling one entry of a tree, apart from its bytes. @category configuration */
export const entryCost = 64

const allowance = { left: Infinity }

/** @category combinators */
export const spend = (cost: number): void => {
  allowance.left -= cost
}

/** Whether it is time to pause. @category predicates */
export const isDue = (): boolean => allowance.left <= 0

/** @category guards */
export const isPaused = <A>(work: Work<A>): work is Paused<A> => work instanceof Paused

/** Whether `work` has its result and no pause is due: a hot loop need not `wait`. @category guards */
export const isReady = <A>(work: Work<A>): work is A => !isDue() && !isPaused(work)

/** Runs work until it ends or has spent `cost`. @category running */
export const step = <A>(run: () => Work<A>, cost = stepCost): Work<A> => {
  const outer = allowance.left
  allowance.left = cost
  try {
    return run()
  } finally {
    allowance.left = outer
  }
}

/** Runs the rest of `work` without a pause. @category running */
export const finish = <A>(work: Work<A>): A =>
  isPaused(work) ? finish(step(work.resume, Infinity)) : work

/** Goes on with the result of `work`, after a pause if one is due. @category combinators */
export const andThen = <A, B>(work: Work<A>, next: (result: A) => Work<B>): Work<B> =>
  isReady(work) ? next(work) : later(work, next)

const later = <A, B>(work: Work<A>, next: (result: A) => Work<B>): Paused<B> =>
  new Paused(() => (isPaused(work) ? andThen(work.resume(), next) : next(work)))

/** Work that cannot pause. It waits for the next step if it does not fit into this one. @category constructors */
export const costing = <A>(cost: number, run: () => A): Work<A> => {
  spend(cost)
  if (!isDue()) return run()
  return new Paused(() => {
    spend(cost)
    return run()
  })
}

/** Goes on with `recover` if the work throws, in whichever step. @category combinators */
export const orElse = <A>(run: () => Work<A>, recover: (thrown: unknown) => Work<A>): Work<A> => {
  try {
    const work = run()
    return isPaused(work) ? new Paused(() => orElse(work.resume, recover)) : work
  } catch (thrown) {
    return recover(thrown)
  }
}

/** As `Array.reduce`, with pauses between items and inside them. @category combinators */
export const reduce = <A, B>(
  items: ReadonlyArray<A>,
  initial: B,
  add: (sum: B, item: A, at: number) => Work<B>,
  from = 0
): Work<B> => {
  let sum = initial
  for (let at = from; at < items.length; at += 1) {
    const added = add(sum, items[at] as A, at)
    if (!isReady(added)) return later(added, reduceFrom(items, add, at + 1))
    sum = added
  }
  return sum
}

// Apart, since a closure in the loop would move its variables to the heap.
const reduceFrom =
  <A, B>(items: ReadonlyArray<A>, add: (sum: B, item: A, at: number) => Work<B>, from: number) =>
  (sum: B): Work<B> =>
    reduce(items, sum, add, from)

/** As `Array.map`, with pauses between items. @category combinators */
export const map = <A, B>(
  items: ReadonlyArray<A>,
  make: (item: A, at: number) => B
): Work<Array<B>> =>
  // A copy has the right length: an array that grows by `push` keeps room to spare.
  reduce(items, items.slice() as unknown as Array<B>, (made, item, at) => {
    made[at] = make(item, at)
    return made
  })

/** Makes a function that returns work of a generator function. @category constructors */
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
  if (isDue()) yield
  return rest
}
