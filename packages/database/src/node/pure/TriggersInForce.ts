/**
 * Decides which triggers of one collection are in force (TG9). One comes into force when all nodes declare it alike, and
 * stays while any node declares at least as much.
 */

export type Declaration = {
  readonly name: string
  readonly on: ReadonlyArray<string>
  /** Only a history has them. */
  readonly fields?: ReadonlyArray<string>
}

/** A running node. `declared` is undefined if it does not answer. */
export interface Voice {
  readonly node: string
  readonly declared: ReadonlyArray<Declaration> | undefined
  /** If it does not answer either, it has stopped, and need not keep a trigger in force. */
  readonly isLeaving?: boolean
}

/** Whether `own` fires whenever `other` does, and records as much. */
export const covers = (own: Declaration, other: Declaration): boolean =>
  own.name === other.name &&
  other.on.every((action) => own.on.includes(action)) &&
  (other.fields ?? []).every((field) => own.fields?.includes(field))

export const isAlike = (a: Declaration, b: Declaration): boolean => covers(a, b) && covers(b, a)

/** A sentence for each node that may not declare `trigger` alike. */
export const dissentOf = (trigger: Declaration, voices: ReadonlyArray<Voice>): Array<string> =>
  voices.flatMap(({ declared, node }) => {
    if (declared === undefined) return `${node} does not answer`
    const own = declared.find(({ name }) => name === trigger.name)
    if (own === undefined) return `${node} lacks it`
    return isAlike(own, trigger) ? [] : `${node} declares it differently`
  })

/** `own` are those of the node that decides. */
export const changeOf = (
  inForce: ReadonlyArray<Declaration>,
  own: ReadonlyArray<Declaration>,
  voices: ReadonlyArray<Voice>
) => {
  const added = own.filter(
    (each) => dissentOf(each, voices).length === 0 && !inForce.some((it) => isAlike(it, each))
  )
  const others = inForce.filter(({ name }) => !added.some((each) => each.name === name))
  const removed = others.filter((each) =>
    voices.every(({ declared, isLeaving }) =>
      declared ? !declared.some((it) => covers(it, each)) : isLeaving
    )
  )
  return { added, removed, next: [...others.filter((each) => !removed.includes(each)), ...added] }
}
