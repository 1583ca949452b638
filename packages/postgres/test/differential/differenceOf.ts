/** The first place where two values differ. The order of fields and the memory of a document do not count. */
export const differenceOf = (
  a: unknown,
  b: unknown,
  ignored?: string
): { readonly path: string; readonly values: readonly [unknown, unknown] } | undefined => {
  if (Object.is(a, b)) return undefined
  const here = { path: "", values: [a, b] } as const
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return here
  if (a instanceof Date) return b instanceof Date && +a === +b ? undefined : here
  if (a instanceof Uint8Array)
    return b instanceof Uint8Array && Buffer.compare(a, b) === 0 ? undefined : here
  if (Array.isArray(a) !== Array.isArray(b) || b instanceof Date || b instanceof Uint8Array)
    return here
  for (const name of Object.keys({ ...a, ...b })) {
    if (name === "footprint" || name === ignored) continue
    const inner = differenceOf(a[name as never], b[name as never], ignored)
    if (inner !== undefined) return { ...inner, path: `.${name}${inner.path}` }
  }
  return undefined
}
