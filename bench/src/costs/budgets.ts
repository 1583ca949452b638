/** Compares counted costs with their budgets. */

/** For one operation, by the name of what is counted. */
export type Counts = Readonly<Record<string, number>>
/** By scenario. */
export type Costs = Readonly<Record<string, Counts>>

const riseMax = 0.1
/** A budget far above its count would hide the next rise. */
const fallMax = 0.2
/** A background step more or less among the requests changes a count near 0 by any factor. */
const differencesMin: Counts = { "store calls": 10, "promoted bytes": 300 }

const keysOf = (a = {}, b = {}) => Object.keys({ ...a, ...b })

/** Returns a sentence for each count that is off its budget. */
export const findProblems = (costs: Costs, budgets: Costs): ReadonlyArray<string> =>
  keysOf(costs, budgets).flatMap((scenario) =>
    keysOf(costs[scenario], budgets[scenario]).flatMap((name) => {
      const problem = problemOf(name, costs[scenario]?.[name], budgets[scenario]?.[name])
      return problem === undefined ? [] : [`${scenario}: ${name} ${problem}`]
    })
  )

const problemOf = (name: string, count: number | undefined, budget: number | undefined) => {
  if (count === undefined) return "were not counted"
  if (budget === undefined) return "have no budget"
  if (Math.abs(count - budget) < (differencesMin[name] ?? 0.5)) return undefined
  const change = (count - budget) / budget
  if (change >= riseMax) return `rose from ${budget} to ${count}`
  return change <= -fallMax ? `fell from ${budget} to ${count}; lower the budget` : undefined
}
