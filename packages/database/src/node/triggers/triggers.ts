/** The triggers and histories of a node's collections, with their handlers (TG1). `functions/transaction/triggers.ts` runs them. */
import * as Context from "effect/Context"
import * as Options from "@distri/rpc/base/Options"
import * as Policy from "@distri/rpc/service/Policy"
import type { Any, TriggerAction } from "../../collection/schema/Definition.ts"
import { declaredFieldsOf } from "../../collection/schema/schemaFields.ts"
import { covers, type Declaration } from "../pure/TriggersInForce.ts"
import type { References } from "../references/references.ts"
import { makeHasRecords } from "./triggerRecords.ts"

export interface Trigger {
  /** That of a history is the name of the history's collection. */
  readonly name: string
  readonly source: Any
  readonly on: ReadonlyArray<TriggerAction>
  /** Exactly one of these is present. */
  readonly handler?: Policy.Provided
  readonly history?: Any
}

const actions: ReadonlyArray<TriggerAction> = ["add", "update", "delete"]

export const describeTrigger = ({ history, name, source }: Trigger): string =>
  `the ${history ? "history" : "trigger"} "${name}" of "${source.collection}"`

export class Triggers {
  readonly all: ReadonlyArray<Trigger>
  /** Called when this node is found to lack a trigger in force, which may be one to lift. */
  onLacking = () => {}
  readonly hasRecords = makeHasRecords()
  readonly #listed: ReadonlySet<string>
  readonly #bySource = new Map<string, Array<Trigger>>()
  readonly #reaching: Set<string>
  readonly #lacking = new WeakMap<object, ReadonlyArray<Declaration>>()

  /** Throws a `TypeError` for a trigger that cannot work. `context` has the layers of the handlers. */
  constructor(given: ReadonlyArray<Any>, references?: References, context = Context.empty()) {
    const collections = [...new Set(given)].filter(Boolean)
    const handlers = Policy.triggersIn(context)
    this.#listed = new Set(collections.map(({ collection }) => collection))
    this.all = [
      ...collections.flatMap((each) => historyOf(each, collections)),
      ...collections.flatMap((source) => triggersOf(source, handlers))
    ]
    for (const trigger of this.all) {
      const others = this.of(trigger.source.collection) ?? []
      check(trigger, others)
      this.#bySource.set(trigger.source.collection, [...others, trigger])
    }
    for (const handler of handlers)
      if (!this.all.some((each) => each.handler === handler)) throw unused(handler)
    this.#reaching = new Set(this.#bySource.keys())
    for (const name of this.#reaching)
      for (const { onDelete, to } of references!.from(name))
        if (onDelete !== "refuse") this.#reaching.add(to.collection)
  }

  /** In the order in which they run. Undefined if the collection has none. */
  of(collection: string): ReadonlyArray<Trigger> | undefined {
    return this.#bySource.get(collection)
  }

  /** The collections that have triggers. */
  get sources(): Array<string> {
    return [...this.#bySource.keys()]
  }

  declaredFor(collection: string): Array<Declaration> {
    return (this.of(collection) ?? []).map(({ history, name, on }) => ({
      name,
      on,
      ...(history && { fields: history.declaredHistory!.fields })
    }))
  }

  /** Those that this node would skip. It cannot write a field that its schema lacks, so it need not record one. */
  lacking(collection: string, inForce: ReadonlyArray<Declaration>): ReadonlyArray<Declaration> {
    const known = this.#lacking.get(inForce)
    if (known !== undefined) return known
    const [own, source] = [this.declaredFor(collection), this.of(collection)?.[0]?.source]
    const declared = source && declaredFieldsOf(source.document.ast)
    const found = inForce.filter((each) => {
      const fields = (each.fields ?? []).filter((field) => declared?.has(field) !== false)
      return !own.some((it) => covers(it, { ...each, fields }))
    })
    this.#lacking.set(inForce, found)
    if (found.length > 0) this.onLacking()
    return found
  }

  /** Whether a write to the collection, or its cascade, may fire a trigger. */
  isReachedFrom(collection: string): boolean {
    return this.#reaching.has(collection)
  }

  /** Whether the node has the collection in its option `collections`. */
  lists(collection: string): boolean {
    return this.#listed.has(collection)
  }
}

/** `CloudNode.layer` gives its own to its database. */
export const CurrentTriggers = Context.Reference("@distri/core/Triggers", {
  defaultValue: () => new Triggers([])
})

const findIssue = Options.issueFinder<{ name: unknown; on: unknown }>(
  "a trigger",
  { name: Options.text, on: Options.list },
  { synonyms: { events: "on", handler: "provide it as a layer, with trigger(...)" } }
)

const triggersOf = (source: Any, handlers: ReadonlyArray<Policy.Provided>): Array<Trigger> =>
  (source.declaredTriggers ?? []).map((given) => {
    const declared = typeof given === "string" ? { name: given } : given
    const { name, on = actions } = Object(declared) as Partial<Trigger>
    const issue = name ? findIssue(declared) : `write triggers: ["total"]`
    if (issue !== undefined)
      throw new TypeError(`the option triggers of "${source.collection}" is wrong: ${issue}`)
    const trigger = { name: name!, source, on }
    const [handler, second] = handlers.filter(
      (each) => each.trigger === name && each.collection!.collection === source.collection
    )
    if (handler === undefined)
      throw new TypeError(
        `${describeTrigger(trigger)} has no handler on this node: provide the result of the collection's trigger("${name}", function* ({ before, after }) { ... }) to the layer of the node (in an App: handlers)`
      )
    if (second !== undefined)
      throw new TypeError(`${describeTrigger(trigger)} has two handlers; give each its own name`)
    if (typeof handler.body !== "function")
      throw new TypeError(`the handler of ${describeTrigger(trigger)} must be a generator function`)
    return { ...trigger, handler }
  })

const historyOf = (history: Any, collections: ReadonlyArray<Any>): Array<Trigger> => {
  const { collection: name, declaredHistory: declared, recordedIn = [] } = history
  const find = (wanted: string) => collections.find(({ collection }) => collection === wanted)
  const missing = recordedIn.find((each) => find(each)?.declaredHistory === undefined)
  if (missing !== undefined)
    throw new TypeError(
      `"${name}" has the history "${missing}", which this node lacks; list it in collections`
    )
  if (declared === undefined) return []
  const source = find(declared.of.collection)
  if (source === undefined)
    throw new TypeError(
      `"${name}" is the history of "${declared.of.collection}", which this node lacks; list it in collections`
    )
  return [{ name, source, on: declared.on ?? actions, history }]
}

const check = (trigger: Trigger, others: ReadonlyArray<Trigger>) => {
  const { history, name, on, source } = trigger
  const reject = (issue: string) => new TypeError(`${describeTrigger(trigger)} ${issue}`)
  if (others.some((each) => each.name === name)) throw reject("is declared twice")
  if (on.length === 0 || !on.every((each) => actions.includes(each)))
    throw reject(`has a wrong option on; list some of "add", "update" and "delete"`)
  if (/^(auth|distri)-/.test(source.collection))
    throw reject("is not possible, because Distri writes that collection directly")
  if (source.expires !== undefined && on.includes("delete"))
    throw reject(
      `would miss the documents that expire, because an expiry is not a write; replace expires with keep or a job. Or leave out deletes with ${history ? `on: ["add", "update"]` : `{ name: "${name}", on: ["add", "update"] }`}`
    )
}

const unused = ({ collection, trigger }: Policy.Provided) =>
  new TypeError(
    `the handler of the trigger "${trigger}" of "${collection!.collection}" would never run; add "${trigger}" to the option triggers of that collection, and list the collection in collections`
  )
