/** Drops `undefined` fields: in a command and on the wire, an absent field and `undefined` differ. */

type DefinedFields<T> = { readonly [K in keyof T]?: Exclude<T[K], undefined> }

/** Copies the fields that are not `undefined`: all of them, or only those in `names`. */
export function pickDefined<T extends object>(fields: T): DefinedFields<T>
export function pickDefined(fields: object | undefined, names: ReadonlyArray<string>): {}
export function pickDefined(fields: object | undefined, names?: ReadonlyArray<string>): {} {
  const picked: Record<string, unknown> = {}
  for (const name of names ?? Object.keys(fields ?? {})) {
    const value = (fields as typeof picked | undefined)?.[name]
    if (value !== undefined) picked[name] = value
  }
  return picked
}
