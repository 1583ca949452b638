/** Changes dates, bytes, lists and objects in place, as a careless program does. */
import { date, isDate, isPlain } from "@distri/store/value/Compare"
import * as DateTime from "effect/DateTime"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"

const mark = "changed in place by the check"
const markedTime = "1987-06-05T04:03:02.001Z"
const markedByte = 165

/** Finds the trace of `scramble` in JSON. Bytes show from a length of four. */
export const hasTrace = (json: string): boolean =>
  [mark, markedTime, JSON.stringify(new Uint8Array(4).fill(markedByte)).slice(0, -1)].some(
    (trace) => json.includes(trace)
  )

/** Whether `scramble` changes it. Freezing does not protect a date. */
export const isChangeable = (value: unknown): value is object =>
  isDate(value) || (Predicate.isObjectOrArray(value) && Object.isExtensible(value))

/**
 * Whether decoding always creates such an object anew. For other types it may return a constant, such as
 * `Option.none()`, `Duration.infinity` or an instance of a `Schema.declare` type.
 */
export const isData = (object: object): boolean =>
  Array.isArray(object) ||
  isPlain(object) ||
  isDate(object) ||
  [Uint8Array, Map, Set].some((type) => object instanceof type) ||
  Schema.isSchema(object.constructor) ||
  (Option.isOption(object) && Option.isSome(object))

/** Changes the object itself, and none that it holds. Returns the function that undoes this. */
export const scramble = (object: object): (() => void) => {
  if (isDate(object)) {
    const ms = object.getTime()
    object.setTime(DateTime.toEpochMillis(DateTime.makeUnsafe(markedTime)))
    return () => void object.setTime(ms)
  }
  if (object instanceof Uint8Array) {
    const bytes = new Uint8Array(object)
    object.fill(markedByte)
    return () => object.set(bytes)
  }
  if (Array.isArray(object)) {
    object.push(mark)
    return () => void object.pop()
  }
  Reflect.set(object, mark, true)
  return () => void Reflect.deleteProperty(object, mark)
}

/** Returns what `look` sees while everything in `value` is changed. `maySee`: whether it can notice an object. */
export const whileScrambled = <A>(
  value: unknown,
  look: () => A,
  maySee: (object: object) => boolean = () => true
): A => {
  const objects = new Set<unknown>([value])
  // The loop also visits what it adds.
  for (const each of objects)
    for (const member of membersOf(each)) if (Predicate.isObjectOrArray(member)) objects.add(member)
  const undos = [...objects].filter(isChangeable).filter(maySee).map(scramble)
  try {
    return look()
  } finally {
    for (const undo of undos.toReversed()) undo()
  }
}

const membersOf = (value: unknown): ReadonlyArray<unknown> => {
  if (!Predicate.isObjectOrArray(value) || ArrayBuffer.isView(value)) return []
  return value instanceof Map || value instanceof Set ? [...value] : Object.values(value)
}

/** Copies dates, bytes, lists and plain objects, and adds each copy to `made`. Other objects stay as they are. */
export const copy = <A>(value: A, made: Array<object> = []): A => {
  const copied = copyOf(value, (member) => copy(member, made))
  if (copied !== undefined) made.push(copied)
  return (copied ?? value) as A
}

const copyOf = (value: unknown, copyMember: (member: unknown) => unknown): object | undefined => {
  if (isDate(value)) return date(value.getTime())
  if (value instanceof Uint8Array) return Uint8Array.prototype.slice.call(value)
  if (Array.isArray(value)) return value.map(copyMember)
  if (!Predicate.isObject(value) || Object.getPrototypeOf(value) !== Object.prototype)
    return undefined
  const fields = Object.entries(value).map(([key, member]) => [key, copyMember(member)])
  return { ...value, ...Object.fromEntries(fields) }
}
