/** The fields with these names that have a value: in a command, an absent field and `undefined` differ. */
export const pickDefined = (fields: object | undefined, names: ReadonlyArray<string>): {} => {
  const picked: Record<string, unknown> = {}
  for (const name of names) {
    const value = (fields as typeof picked | undefined)?.[name]
    if (value !== undefined) picked[name] = value
  }
  return picked
}
