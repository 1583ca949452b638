/** `defaults`, overridden by those `options` that are set. A spread would let `undefined` remove one (OP2). */
export const withDefaults = <T extends object>(
  defaults: T,
  options: { readonly [Name in keyof T]?: T[Name] | undefined } | undefined
): T => {
  const merged = { ...defaults }
  for (const name in options) merged[name] = options[name] ?? defaults[name]
  return merged
}
