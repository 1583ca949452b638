/** Lets the results of a live query share the objects of unchanged documents, unless the program has changed them. */
import { equals } from "@distri/store/value/Compare"
import { copy } from "@distri/store/value/Copy"
import type { Value } from "@distri/store/value/Value"

/** A weak map that forgets a value once it has been changed in place. */
export class Unchanged<Key extends object, A> {
  readonly #entries = new WeakMap<Key, { readonly value: A; readonly original: A }>()

  get(key: Key): A | undefined {
    const entry = this.#entries.get(key)
    return entry && equals(entry.value as Value, entry.original as Value) ? entry.value : undefined
  }

  /** `original` is a copy of `value` that nobody changes. */
  set(key: Key, value: A, original = copy(value)): A {
    this.#entries.set(key, { value, original })
    return value
  }
}
