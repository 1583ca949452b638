/**
 * Fingerprints of what is remembered, added up, so that the digest covers sessions and keys.
 *
 * **Gotchas**
 *
 * The sum of a part is kept with it. So only a state that was published may be asked for it: one that
 * is being made still changes in place.
 */
import type { Sender } from "../command/Command.ts"
import type { Result } from "../command/Result.ts"
import { byText, type Remembered, type Session, type State } from "./State.ts"
import * as Tree from "../tree/Tree.ts"
import * as Fingerprint from "../value/Fingerprint.ts"

/** A name for owner and key together, another for every pair. @category getters */
export const keyName = ({ key, owner }: Extract<Sender, { readonly _tag: "Key" }>): string =>
  JSON.stringify([owner, key])

/** Of the result of a one-shot command. @category getters */
export const ofKey = (name: string, kept: Remembered): number => ofRemembered(name, kept)

/**
 * Of all sessions and their results. It is asked for a few times a second at most, while a session
 * changes with each of its writes: so it is made here, of what has changed since.
 *
 * @category getters
 */
export const ofSessions = ({ root }: State["sessions"]): number =>
  root === undefined ? 0 : ofNode(root)

/** Of nodes and sessions. What changes becomes another object, and what is gone is forgotten here too. */
const known = new WeakMap<object, number>()

const once = <A extends object>(part: A, make: (part: A) => number): number => {
  const before = known.get(part)
  if (before !== undefined) return before
  const print = make(part)
  known.set(part, print)
  return print
}

const ofNode = (node: Tree.Node<string, Session>): number =>
  once(node, ({ children, keys, values }) =>
    children === undefined
      ? sumOf(values, (session, at) => ofSession(keys[at]!, session))
      : sumOf(children, ofNode)
  )

const sumOf = <A>(parts: ReadonlyArray<A>, print: (part: A, at: number) => number): number =>
  parts.reduce((sum, part, at) => Fingerprint.add(sum, print(part, at)), 0)

/** Of one session and its results. @category getters */
export const ofSession = (id: string, session: Session): number =>
  once(session, ({ lowest, owner, results, seen }) => {
    let all = Fingerprint.of(JSON.stringify([id, owner, lowest, seen]))
    for (const [seq, kept] of Tree.entries(results))
      all = Fingerprint.add(all, ofRemembered(`${seq} ${id}`, kept))
    return all
  })

const ofRemembered = (name: string, { fingerprint, index, result, time }: Remembered) =>
  Fingerprint.of(`${index} ${time} ${fingerprint} ${textOf(result)} ${name}`)

const textOf = (result: Result): string =>
  result._tag === "Written"
    ? `${result.version} ${result.matched} ${result.modified} ${result.id ?? ""}`
    : sorted(result)

/**
 * Read back from a snapshot, a refusal may have its fields in another order. How an issue is worded
 * is left out: another release may word it better, and is no other replica for that.
 */
const sorted = (value: unknown): string =>
  typeof value === "object" && value !== null
    ? `{${Object.entries(value)
        .filter(([name]) => name !== "issue")
        .toSorted(([a], [b]) => byText(a, b))
        .map(([name, member]) => `${name}:${sorted(member)}`)
        .join()}}`
    : JSON.stringify(value)
