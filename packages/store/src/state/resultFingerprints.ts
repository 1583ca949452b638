/**
 * Fingerprints the command results that are stored for deduplication, so that the state's digest
 * (`Digest.ts`) covers sessions and idempotency keys. Snapshots store the digest, so the strings that are
 * hashed here must not change.
 *
 * **Gotchas**
 *
 * Fingerprints are cached by object identity. Pass only states that `apply` has returned: while entries are
 * being applied, tree nodes are still mutated in place.
 */
import type { Sender } from "../command/Command.ts"
import type { Result, Written } from "../command/Result.ts"
import { byText, type StoredResult, type Session, type State } from "./State.ts"
import * as Tree from "../tree/Tree.ts"
import * as Ascii from "../value/Ascii.ts"
import * as Fingerprint from "../value/Fingerprint.ts"
import * as Work from "../Work.ts"

/** Combines an owner and an idempotency key into one string that is unique to the pair. @category getters */
export const keyName = ({ key, owner }: Extract<Sender, { readonly _tag: "Key" }>): string =>
  JSON.stringify([owner, key])

/** The fingerprint of the result stored under an idempotency key, named by `keyName`. @category getters */
export const ofKey = (name: string, storedResult: StoredResult): number => {
  if (storedResult.mutation === undefined) return ofStoredResult(name, storedResult)
  const { outcome, position, seq } = storedResult.mutation
  return ofStoredResult(`${position} ${seq} ${name} ${outcome}`, storedResult)
}

/**
 * The sum of all sessions' fingerprints. Sessions change with every write, but the digest is needed at most
 * a few times per second. So the sum is computed on demand, and only for the subtrees that changed. The
 * computation may pause (`Work.ts`).
 *
 * @category getters
 */
export const ofSessions = ({ root }: State["sessions"]): Work.Work<number> =>
  root === undefined ? 0 : ofNode(root)

/** The fingerprints of tree nodes and sessions, which do not change once `apply` has returned them. */
const cache = new WeakMap<object, number>()

const ofNode = (node: Tree.Node<string, Session>): Work.Work<number> => {
  const cached = cache.get(node)
  if (cached !== undefined) return cached
  const { children, keys, values } = node
  const sum =
    children === undefined
      ? sumOf(values, (session, at) => ofSession(keys[at]!, session))
      : sumOf(children, ofNode)
  return Work.andThen(sum, (fingerprint) => {
    cache.set(node, fingerprint)
    return fingerprint
  })
}

const sumOf = <A>(
  parts: ReadonlyArray<A>,
  fingerprintOf: (part: A, at: number) => Work.Work<number>
) =>
  Work.reduce(parts, 0, (sum, part, at) =>
    Work.andThen(fingerprintOf(part, at), (fingerprint) => Fingerprint.add(sum, fingerprint))
  )

/** The fingerprint of one session and its results. @category getters */
export const ofSession = (id: string, session: Session): number => {
  const cached = cache.get(session)
  if (cached !== undefined) return cached
  const sum = hashSession(id, session)
  cache.set(session, sum)
  return sum
}

/** Like `ofSession`, without the cache. @category getters */
export const hashSession = (id: string, session: Session): number => {
  const { lowest: lowestSeq, owner, resultBytes, results, seen: lastCommandTime } = session
  Work.spend(Work.entryCost + resultBytes)
  let sum = Fingerprint.of(JSON.stringify([id, owner, lowestSeq, lastCommandTime]))
  for (const [seq, storedResult] of Tree.entries(results))
    sum = Fingerprint.add(sum, ofStoredResult(`${seq} ${id}`, storedResult))
  return sum
}

const ofStoredResult = (
  name: string,
  { fingerprint: operationFingerprint, index, result, time }: StoredResult
) => {
  const text = `${index} ${time} ${operationFingerprint} ${serializeResult(result)} ${name}`
  const units = Ascii.unitsOf(text)
  return units === undefined ? Fingerprint.of(text) : Fingerprint.ofUnits(units, text.length)
}

const serializeResult = (result: Result): string =>
  result._tag === "Written"
    ? `${result.version} ${result.matched} ${result.modified} ${result.id ?? ""}${serializeReturned(result)}`
    : serializeRefusal(result)

const serializeReturned = ({ found = [], next = "" }: Written): string =>
  found.map(({ document, rev }) => ` ${rev} ${document["_id"]}`).join("") + next

/**
 * Serializes a refusal with sorted fields, because a snapshot may reorder them. Omits the error text,
 * `issue`, so that releases with different wording have the same digest.
 */
const serializeRefusal = (value: unknown): string =>
  typeof value === "object" && value !== null
    ? `{${Object.entries(value)
        .filter(([name]) => name !== "issue")
        .toSorted(([a], [b]) => byText(a, b))
        .map(([name, field]) => `${name}:${serializeRefusal(field)}`)
        .join()}}`
    : JSON.stringify(value)
