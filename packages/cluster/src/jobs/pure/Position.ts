/**
 * Orders the jobs that are due in the same millisecond (WF21). A position is the version of the database that the
 * offering node has, plus a fraction that grows with each of its offers. So an offer comes after the earlier ones of its
 * node, and after all whose commit its node has seen.
 */

const stepMin = 2 ** -20

/** Above `last`, also where versions are so large that `stepMin` would be rounded away. */
export const next = (last: number, version: number): number =>
  Math.max(version, last + Math.max(stepMin, last * Number.EPSILON))
